import { amountText, type HolderRow, holderText } from "../../../../wire/policy/index.ts";
import { Badge } from "../../parts/badge.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Empty } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";

const amountOf = ({ resource }: HolderRow, amount: number) => (
  <span class="number">{amountText(resource, amount)}</span>
);

const COLUMNS: readonly Column<HolderRow>[] = [
  { title: "Holder", cell: (row) => <span class="mono">{holderText(row.holder)}</span> },
  { title: "Resource", cell: (row) => row.resource },
  { title: "Held", isRight: true, cell: (row) => amountOf(row, row.amount) },
  { title: "Used by all", isRight: true, isOptional: true, cell: (row) => amountOf(row, row.used) },
  {
    title: "Limit",
    isRight: true,
    isOptional: true,
    cell: (row) => (row.limit > 0 ? amountOf(row, row.limit) : "none"),
  },
  {
    title: "Refused",
    isRight: true,
    cell: ({ refusals }) =>
      refusals > 0 ? <Badge tone="warning">{formatNumber(refusals)}</Badge> : "0",
  },
];

export function Holders({ holders }: { holders: readonly HolderRow[] }) {
  if (holders.length === 0) {
    return (
      <Empty icon="info" title="No member reports a holder">
        Members of quord say which users and hosts hold space, leases and watches. etcd does not.
      </Empty>
    );
  }
  return (
    <>
      <Table
        label="Largest holders"
        columns={COLUMNS}
        rows={holders}
        rowKey={(row) => `${row.resource} ${row.holder}`}
      />
      <p class="muted">
        When a resource runs short, its largest holder is refused first. Without the role root, you
        see only what you hold yourself.
      </p>
    </>
  );
}
