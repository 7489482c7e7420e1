import { Icon } from "../parts/icons.tsx";
import { getJson, lost, problemOf, usePoll } from "./api.ts";
import { useStore } from "./store.ts";

const PROBE_MS = 1000;

/** Says that the cluster or the console is away, until it is back. */
export function Banner() {
  const what = useStore(lost);
  return <div role="status">{what !== undefined && <Lost what={what} />}</div>;
}

function Lost({ what }: { what: "console" | "cluster" }) {
  usePoll(probe, [], PROBE_MS);
  return (
    <p class="banner">
      <Icon name="unplugged" />
      {what === "console" ? (
        <span>
          <b>The console does not answer.</b> Is <code>quordctl console</code> still running? Trying
          again…
        </span>
      ) : (
        <span>
          <b>The cluster does not answer.</b> What you see may be out of date. Trying again…
        </span>
      )}
    </p>
  );
}

/** A linearizable read needs a leader. A refusal is an answer, too. */
async function probe(signal: AbortSignal): Promise<void> {
  const read = getJson("/v1/keys", { prefix: "\0", limit: 1, values: false }, signal);
  const problem = await read.then(() => undefined, problemOf);
  if (!signal.aborted && problem?.isPassing !== true) lost.set(undefined);
}
