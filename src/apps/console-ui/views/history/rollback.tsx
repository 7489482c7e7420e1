/** The rollback dialog: its preview, the write, and its undo. */
import { useState } from "preact/hooks";
import { bytesToKey } from "../../../../common/base/index.ts";
import type { RollbackLeases } from "../../../console/api/value-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { counted, formatNumber } from "../../parts/bytes.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { RefusalNotice } from "../../parts/refusal.tsx";
import { Loaded, Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, problemOf, send, useAction, useLoad } from "../../shell/api.ts";
import { type KeyJson, keyOf } from "../../shell/bytes.ts";
import { StageWarning } from "../rollout/stage-warning.tsx";
import {
  type DifferenceJson,
  Differences,
  type DiffJson,
  diffUrl,
  readDifferences,
} from "./differences.tsx";
import { hasSameValue, KeyChange, ScopeName } from "./key-change.tsx";
import type { Scope } from "./scope.ts";

export interface Rollback {
  readonly scope: Scope;
  readonly to: number;
  /** The user wants to undo only the revision after `to`. */
  readonly isUndo?: true;
}

interface Counts {
  readonly added: number;
  readonly changed: number;
  readonly deleted: number;
  readonly skipped: readonly KeyJson[];
}

/** `revision` is missing if no key differed any more. */
export type RolledBack = Counts & { readonly revision?: number };

interface Preview extends Counts {
  readonly seen: number;
  readonly refusal?: { readonly detail: string };
  readonly page: DiffJson;
  /**
   * Only for an undo: the first page of the keys that have changed after the revision to be undone.
   */
  readonly later: DiffJson | undefined;
}

export const writesOf = ({ added, changed, deleted }: Counts): number => added + changed + deleted;

const SKIPPED_SHOWN = 5;
const LABELS = { added: "restore", changed: "change", deleted: "delete" } as const;

interface Props {
  readonly rollback: Rollback;
  readonly onClose: () => void;
  readonly onDone: (done: RolledBack) => void;
}

export function RollbackDialog({ rollback, onClose, onDone }: Props) {
  const { scope, to, isUndo } = rollback;
  const [conflicts, setConflicts] = useState(0);
  const [mayHaveWritten, setMayHaveWritten] = useState(false);
  const load = useLoad((signal) => readPreview(rollback, signal), [rollback, conflicts]);
  const write = useAction(async ({ seen }: Preview) => {
    try {
      onDone(await send<RolledBack>("POST", "/v1/rollback", { params: { ...scope, to, seen } }));
    } catch (error) {
      const { status, isUncertain } = problemOf(error);
      if (isUncertain) setMayHaveWritten(true);
      if (status !== 409) throw error;
      setConflicts(conflicts + 1);
    }
  });
  const writes = load.data === undefined ? 0 : writesOf(load.data);
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button
        kind="primary"
        icon="undo"
        disabled={writes === 0}
        isBusy={write.isBusy}
        onClick={() => write.run(load.data!)}
      >
        {isUndo ? "Undo" : "Roll back"}
        {writes > 0 && ` ${counted(writes, "key")}`}
      </Button>
    </>
  );
  return (
    <Dialog
      isWide
      title={isUndo ? `Undo revision ${to + 1}` : `Roll back to revision ${to}`}
      onClose={onClose}
      footer={footer}
    >
      <p>
        This takes <ScopeName scope={scope} /> back to{" "}
        {isUndo ? `the state before revision ${to + 1}` : `revision ${to}`}. It is one new change,
        which you can undo, too.
      </p>
      {conflicts > 0 && (
        <Notice tone="danger">
          {mayHaveWritten
            ? "These keys have changed meanwhile, perhaps by your attempt that got no answer."
            : "Somebody changed these keys meanwhile, so nothing was written."}{" "}
          This is the new preview.
          {conflicts > 1 && " If they change all the time, choose a narrower prefix."}
        </Notice>
      )}
      <ProblemNotice problem={write.problem} />
      {!write.problem && <RefusalNotice refusal={load.data?.refusal?.detail} />}
      <Loaded load={load} needs="permission to read all of these keys">
        {(preview) => <Plan preview={preview} rollback={rollback} />}
      </Loaded>
    </Dialog>
  );
}

async function readPreview({ scope, to, isUndo }: Rollback, signal: AbortSignal): Promise<Preview> {
  const counts = await getJson<Omit<Preview, "page" | "later">>(
    "/v1/rollback",
    { ...scope, to },
    signal,
  );
  const backTo = (revision: number) =>
    readDifferences(diffUrl(scope, { from: counts.seen, to: revision }), signal);
  const [page, later] = await Promise.all([backTo(to), isUndo && backTo(to + 1)]);
  return { ...counts, page, later };
}

const idOf = (json: KeyJson): string => bytesToKey(keyOf(json));
const hasLease = ({ before, after }: DifferenceJson): boolean =>
  (before?.lease ?? after?.lease) !== undefined;

function Plan({ preview, rollback: { scope, to } }: { preview: Preview; rollback: Rollback }) {
  const { page, later, skipped } = preview;
  const skippedIds = new Set(skipped.map(idOf));
  const laterIds = new Set(later?.changes.map(idOf));
  const isWritten = (one: DifferenceJson) =>
    !skippedIds.has(idOf(one)) &&
    !(hasSameValue(one.before, one.after) && one.before!.lease === one.after!.lease);
  const isLater = (one: DifferenceJson) =>
    later !== undefined && (one.before ? one.before.modRevision > to + 1 : laterIds.has(idOf(one)));
  const written = page.changes.filter(isWritten);
  const row = (one: DifferenceJson) =>
    isWritten(one) && (
      <KeyChange
        key={idOf(one)}
        kind={one.type}
        label={LABELS[one.type]}
        name={keyOf(one)}
        before={one.before}
        after={one.after}
      >
        {hasLease(one) && (
          <Badge tone="warning" icon="timer">
            has a lease
          </Badge>
        )}
        {isLater(one) && (
          <Badge tone="warning" icon="alert">
            changed later
          </Badge>
        )}
      </KeyChange>
    );
  const hasLater = written.some(isLater);
  const mayHaveLater = later?.next || (page.next && laterIds.size > 0);
  return (
    <>
      {(hasLater || mayHaveLater) && (
        <Notice tone="warning">
          <b>This {hasLater ? "also undoes" : "may also undo"} later changes.</b> They are marked
          below.
          {scope.prefix && " To keep them, undo single keys on the timeline instead."}
        </Notice>
      )}
      {page.next ? (
        <StageWarning of={scope} isPartial={scope.key === undefined} />
      ) : (
        written.length > 0 && <StageWarning of={written.map(keyOf)} />
      )}
      {written.some(hasLease) ? (
        <LeaseWarning />
      ) : (
        page.next && <LeasesOfRest scope={scope} to={to} seen={preview.seen} />
      )}
      {skipped.length > 0 && <Skipped keys={skipped} />}
      {writesOf(preview) === 0 ? (
        <Notice>
          There is nothing to write
          {skipped.length === 0 && ": the values are already those of that revision"}.
        </Notice>
      ) : (
        <>
          <p class="muted">
            <b>Preview:</b> {summaryOf(preview)}
          </p>
          <Differences page={page} row={row} />
        </>
      )}
    </>
  );
}

const LeaseWarning = () => (
  <Notice tone="warning">
    Keys with a lease belong to running programs, as locks and instances of services do.
  </Notice>
);

function LeasesOfRest({ scope, to, seen }: { scope: Scope; to: number; seen: number }) {
  const { data, problem } = useLoad(
    (signal) => getJson<RollbackLeases>("/api/rollback/leases", { ...scope, to, seen }, signal),
    [to, seen],
  );
  if (data !== undefined) return data.hasLease ? <LeaseWarning /> : null;
  const state = problem ? `is unknown: ${problem.message}` : "is being checked…";
  return <Notice>Whether one of the further keys has a lease {state}</Notice>;
}

function summaryOf(counts: Counts): string {
  const kinds = (["changed", "added", "deleted"] as const).filter((kind) => counts[kind] > 0);
  return kinds.map((kind) => `${formatNumber(counts[kind])} to ${LABELS[kind]}`).join(", ");
}

export function Skipped({ keys }: { keys: readonly KeyJson[] }) {
  return (
    <Notice tone="warning">
      {counted(keys.length, "key")} cannot be brought back, because the lease has ended:
      {keys.slice(0, SKIPPED_SHOWN).map((one) => (
        <div key={idOf(one)}>
          <Text class="mono" value={keyOf(one)} charactersMax={200} />
        </div>
      ))}
      {keys.length > SKIPPED_SHOWN && "…"}
    </Notice>
  );
}
