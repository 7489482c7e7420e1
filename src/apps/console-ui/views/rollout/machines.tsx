/** Which machines have the newest state of a key or a folder. */
import type { VNode } from "preact";
import type { RolloutAnswer, RolloutRow } from "../../../console/api/rollouts/rollout-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";

const STATES = ["failed", "behind", "staged", "current"] as const;
const TONES = {
  failed: "danger",
  behind: "warning",
  staged: "accent",
  current: "success",
} as const;

const COLUMNS: readonly Column<RolloutRow>[] = [
  { title: "Machine", cell: ({ machine }) => <Text value={machine} charactersMax={100} /> },
  { title: "State", cell: ({ state }) => <Badge tone={TONES[state]}>{state}</Badge> },
  {
    title: "Since",
    cell: ({ ageMs }) => ageMs !== undefined && <Time value={Date.now() - ageMs} />,
  },
  {
    title: "File or program",
    isOptional: true,
    cell: ({ name }) => <Text value={name} charactersMax={200} />,
  },
  { title: "Reason", cell: ({ reason }) => reason && <Text value={reason} charactersMax={300} /> },
];

export function Machines({ counts, rows }: Pick<RolloutAnswer, "counts" | "rows">): VNode {
  const states = STATES.filter((state) => counts[state] > 0);
  const total = states.reduce((sum, state) => sum + counts[state], 0);
  return (
    <details class="rollout-machines" open>
      <summary>
        Machines{" "}
        {states.map((state) => (
          <Badge key={state} tone={TONES[state]}>
            {formatNumber(counts[state])} {state}
          </Badge>
        ))}
      </summary>
      <Table label="Machines" columns={COLUMNS} rows={rows} rowKey={rowKey} />
      {total > rows.length && <p class="muted small">quordctl rollout lists all of them.</p>}
    </details>
  );
}

const rowKey = ({ machine, lease, name }: RolloutRow): string => `${machine} ${lease} ${name}`;
