/** Each of these bugs takes one of the client's defences out. The scenarios must notice that. */
import type { Plant } from "../../reliability/sim/planted/plant.ts";
import type { FaultName } from "./faults.ts";

export const RECIPE_PLANTS: readonly (Plant & { readonly fault: FaultName })[] = [
  {
    name: "queue-not-reread",
    what: "holders and waiters trust a new stream",
    fault: "restore-caught-up",
    edits: [
      {
        file: "client/recipes/waiting.ts",
        find: "(created && !(await holds()))",
        replace: "false",
      },
    ],
  },
  {
    name: "leader-not-reread",
    what: "an observer reads the leader only at its start",
    fault: "restore-caught-up",
    edits: [
      {
        file: "client/recipes/election.ts",
        find: "if (created) yield",
        replace: "if (created && readAt === 0) yield",
      },
    ],
  },
  {
    name: "released-lock-stays",
    what: "a session keeps the key of a released lock that a restore has brought back",
    fault: "restore",
    edits: [{ file: "client/sdk/lock-entries.ts", find: "if (hasEnded)", replace: "if (false)" }],
  },
  {
    name: "former-holder-ignored",
    what: "a holder goes on although a restore has put another key before its own",
    fault: "restore",
    edits: [{ file: "client/sdk/lock.ts", find: "ahead === undefined && ", replace: "" }],
  },
  {
    name: "proclamation-undone",
    what: "a leader goes on although observers see its older value",
    fault: "restore-bumped",
    edits: [
      { file: "client/sdk/lock.ts", find: " && own.modRevision >= proclaimedAt", replace: "" },
    ],
  },
  {
    name: "cluster-id-ignored",
    what: "a watch resumes in another cluster",
    fault: "restore-new-id",
    edits: [
      { file: "client/recipes/watch.ts", find: "clusterId !== this.#clusterId", replace: "false" },
    ],
  },
  {
    name: "copy-resumes",
    what: "configurations, services and caches resume their watch",
    fault: "restore-caught-up",
    edits: [
      {
        file: "client/recipes/range-follower.ts",
        find: "endsWithStream: true",
        replace: "endsWithStream: false",
      },
    ],
  },
  {
    name: "lease-given-up",
    what: "a registration needs a new lease after an outage",
    fault: "full-restart",
    edits: [
      {
        file: "client/recipes/resumable-lease.ts",
        find: "if (ID !== undefined) held =",
        replace: "if (false) held =",
      },
    ],
  },
  {
    name: "key-written-again",
    what: "a registration writes a key that is there",
    fault: "full-restart",
    edits: [
      {
        file: "client/recipes/registration.ts",
        find: "if (!(await this.#findKeys(context))) await",
        replace: "await",
      },
    ],
  },
  {
    name: "key-taken-for-granted",
    what: "a registration does not notice that its key is gone",
    fault: "restore-caught-up",
    edits: [
      {
        file: "client/recipes/registration.ts",
        find: "if (!kvs[0]?.lease)",
        replace: "if (false)",
      },
    ],
  },
  {
    name: "lease-taken-for-granted",
    what: "a registration keeps a lease that a restore has undone",
    fault: "restore",
    edits: [{ file: "client/recipes/resumable-lease.ts", find: " || held.TTL < 0", replace: "" }],
  },
];
