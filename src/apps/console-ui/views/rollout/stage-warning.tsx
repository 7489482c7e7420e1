/** The warning in a dialog whose write would end a stage. */
import type { VNode } from "preact";
import { bytesToKey, equalBytes } from "../../../../common/base/index.ts";
import type { StagesAnswer } from "../../../console/api/rollouts/rollout-types.ts";
import { formatNumber } from "../../parts/bytes.tsx";
import { Notice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, usePoll } from "../../shell/api.ts";
import { keyOf, startsWith } from "../../shell/bytes.ts";
import { type Scope, scopeOfKeys } from "../history/scope.ts";
import { folderOf } from "../keys/paths.ts";

/** A stage may open while the person reads the dialog. */
const POLL_MS = 3000;

interface Props {
  /** The keys that are written. With a prefix, that is all of its keys. */
  readonly of: Scope | readonly Uint8Array[];
  /** Set if the write may leave some keys of the prefix as they are. */
  readonly isPartial?: boolean;
}

/** It shows nothing if the question fails, or if the person may not read the stages. */
export function StageWarning({ of, isPartial = false }: Props): VNode | null {
  const scope = "length" in of ? scopeOfKeys(of) : of;
  const name = scope.key ?? folderOf(scope.prefix);
  const { data } = usePoll(
    (signal) => getJson<StagesAnswer>("/api/stages", { name }, signal),
    [bytesToKey(name)],
    POLL_MS,
  );
  const isWritten = (key: Uint8Array): boolean => {
    if ("length" in of) return of.some((one) => equalBytes(one, key));
    return of.key === undefined ? startsWith(key, of.prefix) : equalBytes(key, of.key);
  };
  const [first, ...more] = data?.stages.map(keyOf).filter(isWritten) ?? [];
  // The answer has a key's own stage, however many others there are.
  if (first === undefined && data?.hasMoreStages && scope.key === undefined)
    return <Notice tone="warning">This may end an open stage: there are too many to check.</Notice>;
  if (first === undefined) return null;
  return (
    <Notice tone="warning">
      <b>
        This {isPartial ? "may end" : "ends"} the open stage of{" "}
        <Text value={first} charactersMax={200} />
        {more.length > 0 && `, and ${formatNumber(more.length)} more`}.
      </b>{" "}
      A change of the key goes to all machines at once, and not batch by batch.
    </Notice>
  );
}
