import { counted } from "../../../../common/base/index.ts";
import type { LeaseDetails, LeasesAnswer } from "../../../console/api/leases-types.ts";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Page } from "../../parts/page.tsx";
import { Pager } from "../../parts/pager.tsx";
import { Empty, Loaded } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { formatSeconds } from "../../parts/time.tsx";
import { keyOf } from "../../shell/bytes.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { LeasePage } from "./lease.tsx";
import { leaseText } from "./lease-link.tsx";
import { type Timed, TimeLeft, useTimed } from "./time-left.tsx";

/**
 * Polled slowly: each page costs a call for all lease ids, and one for each lease that it shows.
 */
const POLL_MS = 3000;

export function LeasesView() {
  const id = useRoute().text("id");
  return id === undefined ? <LeaseList /> : <LeasePage key={id} id={id} />;
}

function LeaseList() {
  const load = useTimed<LeasesAnswer>(
    "/api/leases",
    { offset: useRoute().number("offset") },
    POLL_MS,
  );
  const needs =
    "read permission for the keys of all leases. One lease can be opened by its id without that";
  return (
    <Page
      title="Leases"
      summary={load.data && counted(load.data.total, "lease")}
      actions={<OpenById />}
    >
      <Loaded load={load} needs={needs}>
        {(answer) => <Leases answer={answer} />}
      </Loaded>
    </Page>
  );
}

function OpenById() {
  const open = (event: SubmitEvent) => {
    event.preventDefault();
    const id = new FormData(event.currentTarget as HTMLFormElement).get("id") as string;
    navigate(href("/leases", { id: id.trim() }));
  };
  return (
    <form class="row" onSubmit={open}>
      <input
        name="id"
        required
        aria-label="Id of a lease"
        placeholder="Id in hex"
        autocomplete="off"
        spellcheck={false}
      />
      <Button type="submit">Open</Button>
    </form>
  );
}

function Leases({ answer }: { answer: Timed<LeasesAnswer> }) {
  if (answer.total === 0) {
    return (
      <Empty icon="timer" title="There is no lease" command="quordctl lease grant 60">
        A lease deletes its keys when its owner stops renewing it. Services and locks use one.
      </Empty>
    );
  }
  const columns: Column<LeaseDetails>[] = [
    {
      title: "Lease",
      cell: (lease) => (
        <>
          <a class="row-link mono" href={href("/leases", { id: lease.id })}>
            {leaseText(lease.id)}
          </a>
          <div class="lease-keys-below muted">
            <FirstKey lease={lease} />
          </div>
        </>
      ),
    },
    { title: "Time left", cell: (lease) => <TimeLeft lease={lease} readAt={answer.readAt} /> },
    {
      title: "TTL",
      isOptional: true,
      cell: ({ grantedSeconds }) => <span class="number">{formatSeconds(grantedSeconds)}</span>,
    },
    { title: "Keys", isOptional: true, cell: (lease) => <FirstKey lease={lease} /> },
  ];
  return (
    <>
      <Table label="Leases" columns={columns} rows={answer.items} rowKey={({ id }) => id} />
      <Pager slice={answer} />
    </>
  );
}

function FirstKey({ lease: { keys } }: { lease: LeaseDetails }) {
  if (!keys?.total) return <span class="muted">{keys ? "none" : "hidden from you"}</span>;
  return (
    <span class="lease-keys">
      <Text class="mono truncate" value={keyOf(keys.items[0]!)} charactersMax={200} />
      {keys.total > 1 && <span class="muted number">and {formatNumber(keys.total - 1)} more</span>}
    </span>
  );
}
