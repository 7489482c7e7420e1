import type { Lock, LocksAnswer } from "../../../console/api/leases-types.ts";
import { LinkButton } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Page } from "../../parts/page.tsx";
import { Filter } from "../../parts/pager.tsx";
import { Empty, Loaded } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { keyOf } from "../../shell/bytes.ts";
import { href, useRoute } from "../../shell/router.ts";
import { ContenderName, HeldSince, LeaseLeft, LockPage } from "./lock.tsx";
import { type Timed, useTimed } from "./time-left.tsx";

const POLL_MS = 3000;

export function LocksView() {
  const route = useRoute();
  const name = route.bytes("name");
  return name === undefined ? <LockList /> : <LockPage key={route.text("name")} name={name} />;
}

function LockList() {
  const route = useRoute();
  const load = useTimed<LocksAnswer>(
    "/api/locks",
    { prefix: route.bytes("q"), from: route.bytes("from") },
    POLL_MS,
  );
  const needs =
    "read permission for the keys to search. Type the beginning of names that you may read";
  return (
    <Page
      title="Locks"
      summary="and elections"
      actions={<Filter label="Name of a lock" placeholder="Name, prefix or leader key" />}
    >
      <Loaded load={load} needs={needs}>
        {(answer) => <Locks answer={answer} />}
      </Loaded>
    </Page>
  );
}

function Locks({ answer: { locks, next, readAt } }: { answer: Timed<LocksAnswer> }) {
  const route = useRoute();
  const columns: Column<Lock>[] = [
    {
      title: "Name",
      cell: ({ name, layout }) => (
        <a class="row-link" href={href("/locks", { name: keyOf(name), layout })}>
          <Text value={keyOf(name)} charactersMax={200} />
        </a>
      ),
    },
    {
      title: "Holder",
      isOptional: true,
      cell: ({ holder }) => <ContenderName contender={holder} />,
    },
    {
      title: "User",
      isOptional: true,
      cell: ({ holder: { author } }) => author && <Text value={author} charactersMax={100} />,
    },
    { title: "Held since", isOptional: true, cell: (lock) => <HeldSince lock={lock} /> },
    { title: "Time left", cell: ({ holder }) => <LeaseLeft contender={holder} readAt={readAt} /> },
    {
      title: "Waiting",
      isRight: true,
      cell: ({ layout, waitingCount }) => (layout === "single" ? "" : formatNumber(waitingCount)),
    },
  ];
  const isWhole = next === undefined && !route.bytes("from") && !route.bytes("q");
  return (
    <>
      {locks.length > 0 && (
        <Table
          label="Locks"
          columns={columns}
          rows={locks}
          rowKey={({ name, layout }) => layout + JSON.stringify(name)}
        />
      )}
      {locks.length === 0 && isWhole && (
        <Empty icon="lock" title="Nobody holds a lock" command="quordctl lock migration">
          A lock or an election shows here while somebody holds it.
        </Empty>
      )}
      {locks.length === 0 && !isWhole && (
        <Empty title="No lock among these keys">A lock that nobody holds has no key.</Empty>
      )}
      {next && (
        <div class="row">
          <p class="grow muted">
            The search has stopped at <Text class="mono" value={keyOf(next)} charactersMax={80} />.
            A prefix narrows it.
          </p>
          <LinkButton icon="arrow-right" href={route.with({ from: keyOf(next) })}>
            Search on
          </LinkButton>
        </div>
      )}
      <p class="muted small">
        Locks of the form <code>NAME/LEASE</code> are found by themselves. For a lock that is one
        key with a lease, such as Patroni's <code>/service/NAME/leader</code>, type the whole key.
      </p>
    </>
  );
}
