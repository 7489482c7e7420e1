/** Puts the open stages above a key or a folder, and the list of machines below it. */
import "./rollout.css";
import type { ComponentChildren, VNode } from "preact";
import { bytesToKey } from "../../../../common/base/index.ts";
import type { FoundStage, RolloutAnswer } from "../../../console/api/rollouts/rollout-types.ts";
import { getJson, useLoad, useTimer } from "../../shell/api.ts";
import { useLive } from "../../shell/live.ts";
import { useThrottled } from "../keys/listing.ts";
import { Machines } from "./machines.tsx";
import { Stages } from "./stages.tsx";

/** Reports are polled: the tab's only stream would have to watch all keys to include them. */
const POLL_MS = { listed: 1000, none: 10_000 };
/** The least time between two loads for changes of the keys. */
const RELOAD_MS = 500;

interface Props {
  readonly name: Uint8Array;
  readonly isKey: boolean;
  /** The key's pane, or the folder's table. */
  readonly children: ComponentChildren;
}

export function Rollout({ name, isKey, children }: Props): VNode {
  const { data, problem, isLoading, reload } = useLoad(
    (signal) => getJson<RolloutAnswer>("/api/rollout", { name }, signal),
    [bytesToKey(name)],
  );
  const isListed = data !== undefined && data.rows.length + data.stages.length > 0;
  const mayPoll = !isLoading && (isListed || data?.isForbidden === false);
  useTimer(reload, mayPoll ? POLL_MS[isListed ? "listed" : "none"] : undefined);
  const reloadSoon = useThrottled(reload, RELOAD_MS);
  useLive(name, ({ hasGap }) => (isListed || hasGap) && reloadSoon());
  const isShown = (one: FoundStage): boolean => !isKey || one.changesName;
  // An old list would go on calling machines current.
  const hasMachines = data !== undefined && data.rows.length > 0 && problem === undefined;
  return (
    <>
      <div class="rollout-main">
        {data && (
          <Stages
            stages={data.stages.filter(isShown)}
            aborted={data.aborted.filter(isShown)}
            hasMore={data.hasMoreStages && !isKey}
            shown={name}
            onChange={reload}
          />
        )}
        {children}
      </div>
      {hasMachines && <Machines counts={data.counts} rows={data.rows} />}
    </>
  );
}
