import { Icon } from "../parts/icons.tsx";
import { getJson, lost, problemOf, usePoll } from "./api.ts";
import { refreshSession, useSession } from "./session.ts";
import { useStore } from "./store.ts";

const PROBE_MS = { whileFine: 3000, whileLost: 1000 };
/**
 * A probe gives up after this time. The console's own timeout for the cluster is much longer than a
 * user should wait for the banner.
 */
const PROBE_TIMEOUT_MS = 4000;

/** Shows a banner for as long as the cluster or the console is unreachable. */
export function Banner() {
  const what = useStore(lost);
  const { version, isTeam } = useSession();
  const check = async (signal: AbortSignal) => {
    const missing = await probe(signal);
    if (signal.aborted) return;
    lost.set(missing);
    if (missing === undefined && version === "") await refreshSession();
  };
  usePoll(check, [], what === undefined ? PROBE_MS.whileFine : PROBE_MS.whileLost);
  return (
    <div role="status">
      {what !== undefined && (
        <p class="banner">
          <Icon name="unplugged" />
          <span>
            <b>The {what} is unreachable.</b>{" "}
            {what === "console" && !isTeam
              ? "Does it still run in your terminal?"
              : "What you see may be out of date."}{" "}
            Trying again…
          </span>
        </p>
      )}
    </div>
  );
}

/**
 * Finds out whether the console's process or the cluster is unreachable; undefined if neither is. A
 * refusal, such as a 403, counts as reachable.
 */
async function probe(stop: AbortSignal): Promise<typeof lost.value> {
  const timeout = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  const read = getJson("/api/cluster/probe", {}, AbortSignal.any([stop, timeout]));
  const problem = await read.then(() => undefined, problemOf);
  if (problem === undefined || (!problem.isTransient && !timeout.aborted)) return undefined;
  return problem.status === 0 ? "console" : "cluster";
}
