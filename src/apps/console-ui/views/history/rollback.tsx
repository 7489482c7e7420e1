/** The rollback dialog: its preview, the write, and its undo. */
import { useState } from "preact/hooks";
import { bytesToKey, counted } from "../../../../common/base/index.ts";
import type {
  UndoChange,
  UndoCounts as Counts,
  Undone,
  UndoPreview,
} from "../../../console/api/undo/undo-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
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
  /** Only the keys that the revision after `to` wrote are taken back. */
  readonly isUndo?: true;
}

export type RolledBack = Undone;

type Preview = Counts &
  Pick<UndoPreview, "seen" | "refusal"> &
  ({ readonly page: DiffJson } | Pick<UndoPreview, "changes" | "hasLater">);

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
      const [path, point] = isUndo ? ["/api/undo", { revision: to + 1 }] : ["/v1/rollback", { to }];
      onDone(await send<RolledBack>("POST", path, { params: { ...scope, ...point, seen } }));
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
      <Purpose rollback={rollback} />
      {conflicts > 0 && (
        <Notice tone="danger">
          {mayHaveWritten
            ? "These keys have changed meanwhile, perhaps by your attempt that got no answer."
            : "Somebody changed these keys meanwhile, so nothing was written."}{" "}
          This is the new preview.
          {conflicts > 1 && !isUndo && " If they change all the time, choose a narrower prefix."}
        </Notice>
      )}
      <ProblemNotice problem={write.problem} />
      {!write.problem && <RefusalNotice refusal={load.data?.refusal} />}
      <Loaded load={load} needs="permission to read all of these keys">
        {(preview) => <Plan preview={preview} rollback={rollback} />}
      </Loaded>
    </Dialog>
  );
}

/** Says which keys go back, and to which state. */
function Purpose({ rollback }: { readonly rollback: Rollback }) {
  const { scope, to, isUndo } = rollback;
  return (
    <p>
      {isUndo ? (
        <>
          This takes back revision {to + 1}
          {scope.prefix?.length !== 0 && (
            <>
              {" "}
              for <ScopeName scope={scope} />
            </>
          )}
          . Keys that it did not write stay as they are.
        </>
      ) : (
        <>
          This takes <ScopeName scope={scope} /> back to revision {to}.
        </>
      )}{" "}
      It is one new change, which you can undo, too.
    </p>
  );
}

async function readPreview({ scope, to, isUndo }: Rollback, signal: AbortSignal): Promise<Preview> {
  if (isUndo) return getJson<UndoPreview>("/api/undo", { ...scope, revision: to + 1 }, signal);
  const counts = await getJson<Counts & { seen: number; refusal?: { detail: string } }>(
    "/v1/rollback",
    { ...scope, to },
    signal,
  );
  const page = await readDifferences(diffUrl(scope, { from: counts.seen, to }), signal);
  return { ...counts, refusal: counts.refusal?.detail, page };
}

const idOf = (json: KeyJson): string => bytesToKey(keyOf(json));

/** A page of differences also has keys that a rollback does not write. */
const isWritten = ({ before, after }: DifferenceJson): boolean =>
  (before?.lease ?? after?.lease) === undefined && !hasSameValue(before, after);

function Plan({ preview, rollback: { scope } }: { preview: Preview; rollback: Rollback }) {
  const { skipped } = preview;
  const listed: readonly (DifferenceJson | UndoChange)[] =
    "page" in preview ? preview.page.changes.filter(isWritten) : preview.changes;
  const deleted = listed.filter(({ type }) => type === "deleted");
  const unlisted = writesOf(preview) - listed.length;
  return (
    <>
      {"hasLater" in preview && preview.hasLater && (
        <Notice tone="warning">
          <b>This also undoes later changes of the same keys.</b> They are marked below.
          {writesOf(preview) > 1 && " To keep them, undo single keys on the timeline instead."}
        </Notice>
      )}
      {unlisted > 0 ? (
        <StageWarning
          of={scope}
          deleted={preview.deleted > 0 ? scope : []}
          isPartial={scope.key === undefined}
        />
      ) : (
        listed.length > 0 && <StageWarning of={listed.map(keyOf)} deleted={deleted.map(keyOf)} />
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
          {"page" in preview ? (
            <Differences page={preview.page} row={(one) => isWritten(one) && rowOf(one)} />
          ) : (
            <>
              {preview.changes.map(rowOf)}
              {unlisted > 0 && <p class="muted">And {counted(unlisted, "more key")}.</p>}
            </>
          )}
        </>
      )}
    </>
  );
}

function rowOf(one: DifferenceJson | UndoChange) {
  return (
    <KeyChange
      key={idOf(one)}
      kind={one.type}
      label={LABELS[one.type]}
      name={keyOf(one)}
      before={one.before}
      after={one.after}
    >
      {"isLater" in one && one.isLater && (
        <Badge tone="warning" icon="alert">
          changed later
        </Badge>
      )}
    </KeyChange>
  );
}

function summaryOf(counts: Counts): string {
  const kinds = (["changed", "added", "deleted"] as const).filter((kind) => counts[kind] > 0);
  return kinds.map((kind) => `${formatNumber(counts[kind])} to ${LABELS[kind]}`).join(", ");
}

export function Skipped({ keys }: { keys: readonly KeyJson[] }) {
  return (
    <Notice tone="warning">
      Keys with a lease belong to running programs, as locks do. This leaves out{" "}
      {counted(keys.length, "key")}:
      {keys.slice(0, SKIPPED_SHOWN).map((one) => (
        <div key={idOf(one)}>
          <Text class="mono" value={keyOf(one)} charactersMax={200} />
        </div>
      ))}
      {keys.length > SKIPPED_SHOWN && "…"}
    </Notice>
  );
}
