/** One lock or election: who holds it, and who is next. */
import { counted } from "../../../../common/base/index.ts";
import type { Contender, Lock, LockAnswer } from "../../../console/api/leases-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Card, Facts, Page } from "../../parts/page.tsx";
import { Secret } from "../../parts/secret.tsx";
import { Empty, Loaded, Notice } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { formatSeconds, Time } from "../../parts/time.tsx";
import { keyOf } from "../../shell/bytes.ts";
import { href, useRoute } from "../../shell/router.ts";
import { KeyLink } from "./key-link.tsx";
import { LeaseLink } from "./lease-link.tsx";
import { TimeLeft, useTimed } from "./time-left.tsx";

const POLL_MS = 1500;

export function LockPage({ name }: { name: Uint8Array }) {
  const layout = useRoute().text("layout");
  const load = useTimed<LockAnswer>("/api/lock", { name, layout }, POLL_MS);
  return (
    <Page
      title={<Text value={name} charactersMax={200} />}
      parent={{ title: "Locks", href: href("/locks") }}
    >
      <Loaded load={load} needs="read permission for the keys below this name">
        {({ lock, readAt }) =>
          lock === undefined ? (
            <Empty icon="lock" title="Nobody holds this lock">
              The next holder shows here when it takes the lock.
            </Empty>
          ) : (
            <>
              <Holder lock={lock} readAt={readAt} />
              {lock.layout === "queue" && <Queue lock={lock} readAt={readAt} />}
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function Holder({ lock, readAt }: { lock: Lock; readAt: number }) {
  const { holder } = lock;
  const { lease, author } = holder;
  const facts = {
    Value: keyOf(holder.value).length > 0 ? <ContenderName contender={holder} /> : undefined,
    "Held since": <HeldSince lock={lock} />,
    "Time left": <LeaseLeft contender={holder} readAt={readAt} />,
    "Granted TTL": lease && formatSeconds(lease.grantedSeconds),
    User: author && <Text value={author} />,
    Lease: lease && <LeaseLink id={lease.id} />,
  };
  return (
    <Card title="Holder" summary={<KeyLink name={holder.key} />}>
      {holder.isStray && (
        <Notice tone="warning">
          This key is no client of the lock, but it is the oldest below its name. All clients wait
          until it is deleted.
        </Notice>
      )}
      <div class="lease-facts">
        <Facts facts={facts} />
      </div>
    </Card>
  );
}

function Queue({ lock: { waiting, waitingCount }, readAt }: { lock: Lock; readAt: number }) {
  const columns: Column<Contender>[] = [
    { title: "Place", cell: (each) => waiting.indexOf(each) + 1 },
    {
      title: "Client",
      cell: (each) =>
        each.isStray ? <KeyLink name={each.key} /> : <ContenderName contender={each} />,
    },
    { title: "User", isOptional: true, cell: ({ author }) => author && <Text value={author} /> },
    { title: "Waiting since", isOptional: true, cell: (each) => <Created contender={each} /> },
    { title: "Time left", cell: (each) => <LeaseLeft contender={each} readAt={readAt} /> },
  ];
  const summary =
    waitingCount === 0
      ? "Nobody waits."
      : `${counted(waitingCount, "client waits", "clients wait")}.`;
  return (
    <Card title="Queue" summary={summary}>
      {waiting.length > 0 && (
        <Table
          label="Queue"
          columns={columns}
          rows={waiting}
          rowKey={({ key }) => JSON.stringify(key)}
        />
      )}
      {waitingCount > waiting.length && (
        <p class="muted">and {formatNumber(waitingCount - waiting.length)} more</p>
      )}
    </Card>
  );
}

/**
 * An election candidate is named by its value. A lock's key has no value, so its lease is shown.
 */
export function ContenderName({
  contender: { key, value, isValueCut, lease },
}: {
  contender: Contender;
}) {
  const bytes = keyOf(value);
  if (bytes.length === 0) return lease ? <LeaseLink id={lease.id} /> : null;
  return (
    <span>
      <Secret name={keyOf(key)} values={[bytes]}>
        <Text value={bytes} />
        {isValueCut && "…"}
      </Secret>
    </span>
  );
}

export function LeaseLeft({
  contender: { lease },
  readAt,
}: {
  contender: Contender;
  readAt: number;
}) {
  return lease ? (
    <TimeLeft lease={lease} readAt={readAt} />
  ) : (
    <Badge tone="warning">no lease</Badge>
  );
}

/**
 * Shows when the holder got the lock. If the history lacks that moment, it shows when the holder's
 * key was created, followed by "or later".
 */
export function HeldSince({ lock: { heldSinceMs, holder } }: { lock: Lock }) {
  if (heldSinceMs > 0) return <Time value={heldSinceMs} />;
  return (
    <span>
      <Created contender={holder} /> <span class="muted">or later</span>
    </span>
  );
}

function Created({ contender: { createdMs, createRevision } }: { contender: Contender }) {
  return createdMs > 0 ? (
    <Time value={createdMs} />
  ) : (
    <span class="number">revision {createRevision}</span>
  );
}
