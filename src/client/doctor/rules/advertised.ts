/** The finding on client URLs that members advertise. */
import type { Examination } from "../examine.ts";
import { type Finding, nameOf } from "./finding.ts";
import { presenceOf } from "./presence.ts";

/** Clients may have routes that this machine lacks, so the finding is only a note. */
export function advertised({ members }: Examination): Finding[] {
  const running = members.filter((member) => presenceOf(member, members) === "running");
  return running.flatMap((member) =>
    (member.unreachedUrls ?? []).map(
      ({ endpoint, error }): Finding => ({
        check: "advertised-url",
        level: "note",
        title: `${nameOf(member)} advertises ${endpoint}, which this machine cannot reach`,
        detail: `The member runs, but a call to that URL has failed (${error.reason}). Clients that take their endpoints from the list of members, such as Patroni and go-zero, switch to it even if they began at a load balancer.`,
        next: "If your clients cannot reach it either, restart the member with an address that they can in `--advertise-client-urls`, or turn off their discovery of members.",
      }),
    ),
  );
}
