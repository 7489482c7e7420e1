/** Which machines have the newest state of a key or a folder. */
import type { VNode } from "preact";
import { bytesToKey } from "../../../../common/base/index.ts";
import type { RolloutAnswer, RolloutRow } from "../../../console/api/rollout-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, useLoad, useTimer } from "../../shell/api.ts";
import { useLive } from "../../shell/live.ts";
import { useThrottled } from "./listing.ts";

/** Reports are polled: the tab's only stream would have to watch all keys to include them. */
const POLL_MS = { listed: 1000, none: 10_000 };
/** The least time between two loads for changes of the keys. */
const RELOAD_MS = 500;
const TONES = { failed: "danger", behind: "warning", current: "success" } as const;

const COLUMNS: readonly Column<RolloutRow>[] = [
  { title: "Machine", cell: ({ machine }) => <Text value={machine} charactersMax={100} /> },
  { title: "State", cell: ({ state }) => <Badge tone={TONES[state]}>{state}</Badge> },
  { title: "File or program", cell: ({ name }) => <Text value={name} charactersMax={200} /> },
  { title: "Reason", cell: ({ reason }) => reason && <Text value={reason} charactersMax={300} /> },
];

/** Shows nothing unless a machine reports on `name`. */
export function Machines({ name }: { name: Uint8Array }): VNode | null {
  const { data, problem, isLoading, reload } = useLoad(
    (signal) => getJson<RolloutAnswer>("/api/rollout", { name }, signal),
    [bytesToKey(name)],
  );
  const isListed = data !== undefined && data.rows.length > 0;
  const mayPoll = !isLoading && data?.isForbidden === false;
  useTimer(reload, mayPoll ? POLL_MS[isListed ? "listed" : "none"] : undefined);
  useLive(isListed ? name : undefined, useThrottled(reload, RELOAD_MS));
  // An old list would go on calling machines current.
  if (!isListed || problem !== undefined) return null;
  const states = (["failed", "behind", "current"] as const).filter((it) => data.counts[it] > 0);
  const total = states.reduce((sum, state) => sum + data.counts[state], 0);
  return (
    <details class="keys-machines" open>
      <summary>
        Machines{" "}
        {states.map((state) => (
          <Badge key={state} tone={TONES[state]}>
            {formatNumber(data.counts[state])} {state}
          </Badge>
        ))}
      </summary>
      <Table label="Machines" columns={COLUMNS} rows={data.rows} rowKey={rowKey} />
      {total > data.rows.length && <p class="muted small">quordctl rollout lists all of them.</p>}
    </details>
  );
}

const rowKey = ({ lease, name }: RolloutRow): string => `${lease} ${name}`;
