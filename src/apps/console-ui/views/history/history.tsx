/** The view History: a timeline or a comparison of some keys, and the rollbacks that begin there. */
import { Fragment } from "preact";
import { useEffect, useState } from "preact/hooks";
import { counted, EMPTY_BYTES, equalBytes } from "../../../../common/base/index.ts";
import { Button } from "../../parts/button.tsx";
import { Page } from "../../parts/page.tsx";
import { Empty, Notice } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { href } from "../../shell/bytes.ts";
import { useLive } from "../../shell/live.ts";
import { navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { latestChanges } from "../keys/past-changes.ts";
import { Comparison } from "./comparison.tsx";
import { ScopeName } from "./key-change.tsx";
import { QueryForm } from "./query-form.tsx";
import { type Rollback, RollbackDialog, type RolledBack, Skipped, writesOf } from "./rollback.tsx";
import type { Scope } from "./scope.ts";
import { Timeline } from "./timeline.tsx";

const TABS = [
  { id: "timeline", title: "Timeline" },
  { id: "compare", title: "Compare" },
] as const;

type Done = RolledBack & { readonly scope: Scope };

export function HistoryView() {
  const route = useRoute();
  const url = route.with({});
  const key = route.bytes("key");
  const scope: Scope = key?.length ? { key } : { prefix: route.bytes("prefix") ?? EMPTY_BYTES };
  const from = route.text("from");
  const [rollback, setRollback] = useState<Rollback | undefined>(undefined);
  const [done, setDone] = useState<Done | undefined>(undefined);
  const [loads, setLoads] = useState(0);
  const hasNews = useNews(scope, { url, loads, known: done?.revision });
  useEffect(() => [setDone, setRollback].forEach((set) => set(undefined)), [url]);
  const onRollback = useSession().isReadOnly ? undefined : setRollback;
  const finish = (result: RolledBack) => {
    setDone({ ...result, scope: rollback!.scope });
    setRollback(undefined);
    setLoads(loads + 1);
  };
  const choose = (id: string) =>
    navigate(href("/history", { ...scope, from: id === "compare" ? "" : undefined }));
  const actions = (
    <>
      <Button
        kind={hasNews ? "primary" : "quiet"}
        icon="refresh"
        onClick={() => setLoads(loads + 1)}
      >
        {hasNews ? "Show new changes" : "Refresh"}
      </Button>
      <Tabs
        label="Kind of history"
        tabs={TABS}
        selected={from === undefined ? "timeline" : "compare"}
        onSelect={choose}
      />
    </>
  );
  return (
    <Page
      title="History"
      summary={
        <>
          of <ScopeName scope={scope} />
        </>
      }
      actions={actions}
    >
      <QueryForm key={url} scope={scope} isComparing={from !== undefined} />
      {done && <Outcome done={done} onUndo={setRollback} />}
      <Fragment key={`${loads} ${url}`}>
        {from === undefined && <Timeline scope={scope} onRollback={onRollback} />}
        {from === "" && (
          <Empty icon="diff" title="Compare two points">
            Type where to begin under From, or pick two changes on the{" "}
            <a href={href("/history", scope)}>timeline</a>.
          </Empty>
        )}
        {from && (
          <Comparison scope={scope} from={from} to={route.text("to")} onRollback={onRollback} />
        )}
      </Fragment>
      {rollback && (
        <RollbackDialog
          rollback={rollback}
          onClose={() => setRollback(undefined)}
          onDone={finish}
        />
      )}
    </Page>
  );
}

/**
 * Whether keys have changed since the list was loaded. The list does not update by itself, or a
 * click on Undo could hit a different change than the one that the user has read.
 */
function useNews(
  scope: Scope,
  { url, loads, known = 0 }: { url: string; loads: number; known: number | undefined },
): boolean {
  const [newest, setNewest] = useState(0);
  useEffect(() => setNewest(0), [url, loads]);
  const note = (change: { revision: number } | undefined) =>
    change && setNewest((old) => (old > known ? old : change.revision));
  useLive(scope.key ?? scope.prefix, ({ changes, hasGap, since }) => {
    const change = changes.findLast(
      ({ key }) => scope.key === undefined || equalBytes(key, scope.key),
    );
    if (change !== undefined || !hasGap || since === undefined) return note(change);
    // If this fails, the button still offers to refresh.
    latestChanges({ ...scope, since, limit: 1 }).then(
      ([missed]) => note(missed),
      () => {},
    );
  });
  return newest > known;
}

function Outcome({ done, onUndo }: { done: Done; onUndo: (rollback: Rollback) => void }) {
  const { scope, revision, skipped } = done;
  const undo = revision !== undefined && (
    <Button isSmall icon="undo" onClick={() => onUndo({ scope, to: revision - 1, isUndo: true })}>
      Undo the rollback
    </Button>
  );
  return (
    <div class="stack" role="status">
      <Notice tone="success" action={undo}>
        {revision === undefined
          ? "Nothing had to be written."
          : `Rolled back ${counted(writesOf(done), "key")} in revision ${revision}.`}
      </Notice>
      {skipped.length > 0 && <Skipped keys={skipped} />}
    </div>
  );
}
