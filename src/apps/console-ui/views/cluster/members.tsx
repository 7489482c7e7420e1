import type { ComponentChildren } from "preact";
import { counted, formatBytes } from "../../../../common/base/index.ts";
import type { ClusterInfo, MemberInfo, MemberStatus } from "../../../console/api/cluster-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Bytes, formatNumber } from "../../parts/bytes.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { formatSeconds } from "../../parts/time.tsx";
import { formatShare } from "./format.ts";
import { Meter } from "../../parts/meter.tsx";

const ROLES = {
  leader: { tone: "accent", icon: "crown", title: "Leader" },
  follower: { tone: "success", icon: "check", title: "Follower" },
  learner: { tone: "neutral", icon: "download", title: "Learner" },
  replica: { tone: "success", icon: "download", title: "Replica" },
  leaderless: { tone: "warning", icon: "alert", title: "No leader" },
  down: { tone: "danger", icon: "close", title: "Down" },
  unknown: { tone: "neutral", icon: "info", title: "Unknown" },
} as const;

const UNKNOWN = "–";

export const nameOf = ({ name, id }: MemberInfo): string => name || id;

/** The status of the member with the largest database, which is the first to reach a quota. */
export function largestOf(members: readonly MemberInfo[]): MemberStatus | undefined {
  return members.flatMap(({ status }) => status ?? []).sort((a, b) => b.sizeBytes - a.sizeBytes)[0];
}

export function Figures({ info: { members, alarms, findings } }: { info: ClusterInfo }) {
  const leader = members.find(({ role }) => role === "leader");
  const { status, metrics } = [leader, ...members].find((member) => member?.status) ?? {};
  const largest = largestOf(members);
  const share = largest?.quotaBytes && largest.sizeBytes / largest.quotaBytes;
  const level = findings.find(({ check }) => check === "quota")?.level;
  const compacted = metrics?.compactedRevision;
  const history = compacted ? `compacted at ${formatNumber(compacted)}` : "never compacted";
  return (
    <dl class="figures">
      <Figure name="Leader" value={leader ? <Text value={nameOf(leader)} /> : status && "None"}>
        {status && `term ${formatNumber(status.term)}`}
      </Figure>
      <Figure name="Database" value={largest && <Bytes value={largest.sizeBytes} />}>
        {share !== undefined && (
          <>
            {formatShare(share)} of the {formatBytes(largest!.quotaBytes!)} quota
            <Meter
              share={share}
              tone={level === "critical" ? "danger" : level ? "warning" : "accent"}
            />
          </>
        )}
      </Figure>
      <Figure name="Revision" value={status && formatNumber(status.revision)}>
        {metrics && `${counted(metrics.keys, "key")}, ${history}`}
      </Figure>
      <Figure
        name="Alarms"
        value={status && ([...new Set(alarms.map(({ type }) => type))].join(", ") || "None")}
      >
        {alarms.length > 0 && (
          <Text value={`raised for ${alarms.map(({ member }) => member).join(", ")}`} />
        )}
      </Figure>
    </dl>
  );
}

function Figure({
  name,
  value,
  children,
}: {
  name: string;
  value: ComponentChildren;
  children: ComponentChildren;
}) {
  return (
    <div class="card">
      <dt class="muted">{name}</dt>
      <dd class="figure-value">{value ?? UNKNOWN}</dd>
      <dd class="muted small">{children}</dd>
    </div>
  );
}

/** Such as "3 writes". The time is added for a replica that is a second or more behind. */
function lagOf({ status, replica }: MemberInfo): string {
  const writes = status?.lag ?? replica?.lagEntries;
  const seconds = (replica?.lagMs ?? 0) / 1000;
  const parts = writes === undefined ? [] : [counted(writes, "write")];
  if (seconds >= 1) parts.push(formatSeconds(seconds));
  return parts.join(", ") || UNKNOWN;
}

const COLUMNS: readonly Column<MemberInfo>[] = [
  {
    title: "Member",
    cell: (member) => (
      <b title={`id ${member.id}`}>
        <Text value={nameOf(member)} />
      </b>
    ),
  },
  {
    title: "Role",
    cell: ({ role }) => (
      <Badge tone={ROLES[role].tone} icon={ROLES[role].icon}>
        {ROLES[role].title}
      </Badge>
    ),
  },
  {
    title: "Endpoint",
    isOptional: true,
    cell: ({ endpoint }) => <Text class="mono muted" value={endpoint} />,
  },
  {
    title: "Version",
    isOptional: true,
    cell: ({ status }) => <Text value={status?.version ?? UNKNOWN} />,
  },
  {
    title: "Up for",
    isRight: true,
    isOptional: true,
    cell: ({ metrics }) =>
      metrics?.startedAtMs ? formatSeconds((Date.now() - metrics.startedAtMs) / 1000) : UNKNOWN,
  },
  {
    title: "Lag",
    isRight: true,
    cell: (member) => <span class="number">{lagOf(member)}</span>,
  },
  {
    title: "In use",
    isRight: true,
    isOptional: true,
    cell: ({ status }) => (status ? <Bytes value={status.usedBytes} /> : UNKNOWN),
  },
  {
    title: "File",
    isRight: true,
    cell: ({ status }) => (status ? <Bytes value={status.sizeBytes} /> : UNKNOWN),
  },
];

export function Members({ members }: { members: readonly MemberInfo[] }) {
  return <Table label="Members" columns={COLUMNS} rows={members} rowKey={({ id }) => id} />;
}
