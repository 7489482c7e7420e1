import { type Command, type CommandBody, lazy } from "../../common/command-line/index.ts";
import type { Ctl } from "./ctl.ts";

const KEYS = "Read and write keys";
const PROGRAMS = "Coordinate programs";
const CLUSTER = "Look after a cluster";
const ACCESS = "Control access";
export const OTHERS = "Other tools";

/** The headings of the list of commands, in order. */
export const groups = [KEYS, PROGRAMS, CLUSTER, ACCESS, OTHERS];

type Load = (program: string) => Promise<CommandBody<Ctl>>;
type Row = readonly [group: string, name: string, short: string, load: Load];

/**
 * The commands that etcdctl has too, in etcdctl's order. After a typing mistake, quordctl suggests
 * similar commands in this order.
 */
const ROWS: readonly Row[] = [
  [
    KEYS,
    "get",
    "Read a key or a range of keys",
    () => import("./commands/get.ts").then((m) => m.get),
  ],
  [KEYS, "put", "Store a value under a key", () => import("./commands/put.ts").then((m) => m.put)],
  [
    KEYS,
    "del",
    "Delete a key or a range of keys",
    () => import("./commands/del.ts").then((m) => m.del),
  ],
  [
    KEYS,
    "txn",
    "Read and write several keys in one step",
    () => import("./commands/txn.ts").then((m) => m.txn),
  ],
  [
    KEYS,
    "watch",
    "Print changes of keys as they happen",
    () => import("./commands/watch.ts").then((m) => m.watch),
  ],
  [
    PROGRAMS,
    "lease",
    "Let keys expire: grant, renew and revoke leases",
    () => import("./commands/lease.ts").then((m) => m.lease),
  ],
  [
    CLUSTER,
    "endpoint",
    "Check servers: their health, status and data",
    () => import("./commands/endpoint.ts").then((m) => m.endpoint),
  ],
  [
    CLUSTER,
    "member",
    "List, add, promote, replace and remove members",
    () => import("./commands/member.ts").then((m) => m.member),
  ],
  [
    CLUSTER,
    "snapshot",
    "Save a backup of the data",
    () => import("./commands/snapshot.ts").then((m) => m.snapshot),
  ],
  [
    CLUSTER,
    "alarm",
    "List and clear alarms, such as a full database",
    () => import("./commands/alarm.ts").then((m) => m.alarm),
  ],
  [
    CLUSTER,
    "compaction",
    "Forget old values of keys, to free space",
    () => import("./commands/compaction.ts").then((m) => m.compaction),
  ],
  [
    CLUSTER,
    "defrag",
    "Return free space in the database file to the disk",
    () => import("./commands/defrag.ts").then((m) => m.defrag),
  ],
  [
    CLUSTER,
    "move-leader",
    "Make another member the leader",
    () => import("./commands/move-leader.ts").then((m) => m.moveLeader),
  ],
  [
    CLUSTER,
    "downgrade",
    "Prepare a cluster for servers of an older version",
    () => import("./commands/downgrade.ts").then((m) => m.downgrade),
  ],
  [
    PROGRAMS,
    "lock",
    "Hold a lock, or run a command under it",
    () => import("./commands/lock.ts").then((m) => m.lock),
  ],
  [
    PROGRAMS,
    "elect",
    "Choose a leader among programs, or show the leader",
    () => import("./commands/elect.ts").then((m) => m.elect),
  ],
  [
    ACCESS,
    "auth",
    "Switch authentication on or off",
    () => import("./commands/auth.ts").then((m) => m.auth),
  ],
  [
    ACCESS,
    "user",
    "Add and change users, their passwords and roles",
    () => import("./commands/user.ts").then((m) => m.user),
  ],
  [
    ACCESS,
    "role",
    "Add and change roles: which keys their users may use",
    () => import("./commands/role.ts").then((m) => m.role),
  ],
  [
    OTHERS,
    "make-mirror",
    "Copy keys to another cluster, and keep the copy current",
    () => import("./commands/make-mirror.ts").then((m) => m.makeMirror),
  ],
  [
    OTHERS,
    "check",
    "Test the speed and the memory use of a cluster",
    () => import("./commands/check.ts").then((m) => m.check),
  ],
  [
    OTHERS,
    "completion",
    "Print a script that completes commands in your shell",
    (program) => import("./commands/completion.ts").then((m) => m.completion(program)),
  ],
  [
    OTHERS,
    "version",
    "Print the version of etcdctl whose commands these are",
    () => import("./commands/version.ts").then((m) => m.version),
  ],
  [
    OTHERS,
    "options",
    "List the flags that every command takes",
    () => import("./commands/options.ts").then((m) => m.options),
  ],
];

/** Commands that etcdctl lacks. */
const EXTRA_ROWS: readonly Row[] = [
  [
    KEYS,
    "history",
    "List the changes of keys: when, by whom, and what",
    () => import("./commands/history.ts").then((m) => m.history),
  ],
  [
    KEYS,
    "rollback",
    "Give keys the values of an earlier revision or time",
    () => import("./commands/rollback.ts").then((m) => m.rollback),
  ],
  [
    KEYS,
    "tree",
    "Show the keys of a prefix as a tree",
    () => import("./commands/tree.ts").then((m) => m.tree),
  ],
  [
    KEYS,
    "diff",
    "Compare two revisions, two times or two folders",
    () => import("./commands/diff.ts").then((m) => m.diff),
  ],
  [
    KEYS,
    "export",
    "Print the keys of a prefix as JSON, YAML or .env",
    () => import("./commands/export.ts").then((m) => m.exportKeys),
  ],
  [
    KEYS,
    "import",
    "Store the keys of a settings file or a dump in one step",
    () => import("./commands/import.ts").then((m) => m.importKeys),
  ],
  [
    PROGRAMS,
    "run",
    "Run a program with keys as its environment",
    () => import("./commands/run.ts").then((m) => m.run),
  ],
  [
    PROGRAMS,
    "deploy",
    "Give machines a new file in batches; go back if one fails",
    () => import("./commands/deploy.ts").then((m) => m.deploy),
  ],
  [
    PROGRAMS,
    "rollout",
    "Show which machines have the newest settings, or wait for all",
    () => import("./commands/rollout.ts").then((m) => m.rollout),
  ],
  [
    PROGRAMS,
    "service",
    "List, drain and register the instances of services",
    () => import("./commands/service.ts").then((m) => m.service),
  ],
  [
    CLUSTER,
    "top",
    "Show members, busy prefixes, watchers and slow requests",
    () => import("./commands/top.ts").then((m) => m.top),
  ],
  [
    CLUSTER,
    "console",
    "See and change keys, services and members in a browser",
    () => import("./commands/console.ts").then((m) => m.consoleCommand),
  ],
  [
    CLUSTER,
    "doctor",
    "Find what is wrong with a cluster, and say what to do",
    () => import("./commands/doctor.ts").then((m) => m.doctor),
  ],
  [
    CLUSTER,
    "usage",
    "Show which prefixes fill the store",
    () => import("./commands/usage.ts").then((m) => m.usage),
  ],
  [
    ACCESS,
    "policy",
    "Limit, validate and audit what a prefix holds",
    () => import("./commands/policy.ts").then((m) => m.policy),
  ],
  [
    ACCESS,
    "apply",
    "Make roles, users and policies match a file",
    () => import("./commands/apply.ts").then((m) => m.apply),
  ],
];

/** All commands. The code of each is loaded when it is called. */
export function commands(program: string): readonly Command<Ctl>[] {
  const command = ([group, name, short, load]: Row): Command<Ctl> =>
    lazy(name, short, () => load(program), group);
  const extra = (row: Row): Command<Ctl> => ({ ...command(row), isExtra: true });
  return [...ROWS.map(command), ...EXTRA_ROWS.map(extra)];
}
