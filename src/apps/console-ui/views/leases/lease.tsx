/** One lease: its time, its keys, and the way to revoke it. */
import { useState } from "preact/hooks";
import { counted } from "../../../../common/base/index.ts";
import type { KeyName, LeaseDetails } from "../../../console/api/leases-types.ts";
import { Button, LinkButton } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Facts, Page } from "../../parts/page.tsx";
import { Pager } from "../../parts/pager.tsx";
import { Empty, Loaded, ProblemNotice } from "../../parts/states.tsx";
import { Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { formatSeconds } from "../../parts/time.tsx";
import { toast } from "../../parts/toast.tsx";
import { getJson, send, useAction, useLoad } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { KeyLink } from "./key-link.tsx";
import { leaseText } from "./lease-link.tsx";
import { type Timed, TimeLeft, useTimed } from "./time-left.tsx";

const POLL_MS = 2000;
const KEY_COLUMNS = [{ title: "Key", cell: (name: KeyName) => <KeyLink name={name} /> }];

export function LeasePage({ id }: { id: string }) {
  const load = useTimed<LeaseDetails>(
    "/api/lease",
    { id, offset: useRoute().number("offset") },
    POLL_MS,
  );
  const [isAsking, setAsking] = useState(false);
  const { isReadOnly } = useSession();
  const name = load.data ? leaseText(load.data.id) : id;
  const mayRevoke = !isReadOnly && load.data?.keys !== undefined && load.data.leftSeconds >= 0;
  return (
    <Page
      title={<Text value={name} />}
      parent={{ title: "Leases", href: href("/leases") }}
      actions={
        mayRevoke && (
          <Button icon="trash" onClick={() => setAsking(true)}>
            Revoke
          </Button>
        )
      }
    >
      <Loaded load={load}>{(lease) => <Lease lease={lease} />}</Loaded>
      {isAsking && <RevokeDialog id={name} onClose={() => setAsking(false)} />}
    </Page>
  );
}

function Lease({ lease }: { lease: Timed<LeaseDetails> }) {
  const { keys } = lease;
  if (lease.leftSeconds < 0) {
    return (
      <Empty
        icon="timer"
        title="There is no such lease"
        action={<LinkButton href={href("/leases")}>All leases</LinkButton>}
      >
        It has expired or was revoked, and its keys were deleted with it.
      </Empty>
    );
  }
  const facts = {
    "Time left": <TimeLeft lease={lease} readAt={lease.readAt} />,
    "Granted TTL": formatSeconds(lease.grantedSeconds),
    Keys: keys && formatNumber(keys.total),
  };
  return (
    <>
      <div class="lease-facts">
        <Facts facts={facts} />
      </div>
      {keys === undefined && (
        <Empty icon="lock" title="You may not see its keys">
          This needs read permission for all of them.
        </Empty>
      )}
      {keys?.total === 0 && (
        <Empty icon="key" title="No key is on this lease">
          It ends when its owner stops renewing it.
        </Empty>
      )}
      {keys?.items[0] && (
        <Table
          label="Keys"
          columns={KEY_COLUMNS}
          rows={keys.items}
          rowKey={(name) => JSON.stringify(name)}
        />
      )}
      {keys && <Pager slice={keys} />}
    </>
  );
}

/**
 * Asks before a lease is revoked. The list of its keys is not refreshed while the user reads it,
 * and the server refuses to revoke the lease if its keys differ from that list.
 */
function RevokeDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const load = useLoad((signal) => getJson<LeaseDetails>("/api/lease", { id }, signal), [id]);
  const { run, isBusy, problem } = useAction(async () => {
    const body = { id, keysDigest: load.data?.keysDigest };
    const { deleted } = await send<{ deleted: number }>("POST", "/api/lease/revoke", {
      body,
    }).catch((error: unknown) => {
      load.reload();
      throw error;
    });
    toast(`Revoked the lease, and deleted ${counted(deleted, "key")}`);
    navigate(href("/leases"));
  });
  const footer = (
    <>
      <Button autofocus onClick={onClose}>
        Cancel
      </Button>
      <Button
        kind="danger"
        type="submit"
        isBusy={isBusy}
        disabled={load.isLoading || !load.data?.keys}
      >
        Revoke
      </Button>
    </>
  );
  return (
    <Dialog
      title={
        <>
          Revoke the lease <Text value={id} />?
        </>
      }
      footer={footer}
      onSubmit={run}
      onClose={onClose}
    >
      <ProblemNotice problem={problem} />
      <Loaded load={load}>{({ keys }) => keys && <DoomedKeys keys={keys} />}</Loaded>
    </Dialog>
  );
}

function DoomedKeys({ keys: { total, items } }: { keys: NonNullable<LeaseDetails["keys"]> }) {
  if (total === 0) return <p>The lease has no keys. Its owner can no longer renew it.</p>;
  return (
    <>
      <p>
        This deletes <b>{counted(total, "key")}</b> at once:
      </p>
      <ul class="doomed-keys mono" aria-label="Keys to delete" tabIndex={0}>
        {items.map((name, at) => (
          <li key={at}>
            <Text value={keyOf(name)} charactersMax={200} />
          </li>
        ))}
        {total > items.length && (
          <li class="muted">and {formatNumber(total - items.length)} more</li>
        )}
      </ul>
      <p class="muted">
        The owner is not stopped. If it holds a lock, it may still be at work when the next holder
        begins.
      </p>
    </>
  );
}
