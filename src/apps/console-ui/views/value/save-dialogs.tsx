/** The dialogs before a save: the review of the changes, and the resolution of a conflict. */
import { useMemo } from "preact/hooks";
import { bytesToAnyText, equalBytes } from "../../../../common/base/index.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { toast } from "../../parts/toast.tsx";
import { useAction } from "../../shell/api.ts";
import { StageWarning } from "../rollout/stage-warning.tsx";
import { Author } from "./about.tsx";
import { hasMergeMarks, merge } from "./merge.ts";
import { isOpaque, readKey, type Stored, writeKey } from "./stored.ts";
import type { Language } from "./syntax.ts";
import { toastWithUndo } from "./undo.tsx";
import { SchemaVerdict, SyntaxVerdict, WriteVerdict } from "./verdict.tsx";

/** A save is retried if the key was only put again with the same value, as by a heartbeat. */
const ATTEMPTS_MAX = 3;

interface Sides {
  readonly keyBytes: Uint8Array;
  readonly base: Stored;
  readonly mine: Uint8Array;
  readonly onClose: () => void;
}

interface ReviewProps extends Sides {
  readonly language: Language;
  readonly onConflict: (theirs: Stored) => void;
  readonly onDone: () => void;
}

export function ReviewDialog({ keyBytes: key, base, mine, language, ...on }: ReviewProps) {
  const text = useMemo(() => bytesToAnyText(mine), [mine]);
  const save = useAction(async () => {
    let seen = base;
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      const revision = await writeKey(key, mine, seen.revision);
      if (revision !== undefined) {
        const undoing = { of: { key }, deleted: seen.pair ? [] : [key] };
        toastWithUndo(`Saved as revision ${revision}`, { key }, revision, undoing);
        return on.onDone();
      }
      seen = await readKey(key);
      // An earlier attempt may have arrived, although its answer did not.
      if (seen.pair && equalBytes(seen.value, mine)) {
        toast("The key has this value already");
        return on.onDone();
      }
      if (!seen.pair || !base.pair || !equalBytes(seen.value, base.value)) break;
    }
    on.onConflict(seen);
  });
  // The user cannot return to the editor during a save: the end of the save closes the editor,
  // which would drop whatever was typed meanwhile.
  const back = () => save.isBusy || on.onClose();
  const footer = (
    <>
      <span class="grow muted">{base.pair?.lease && "The key keeps its lease."}</span>
      <Button disabled={save.isBusy} onClick={back}>
        Back
      </Button>
      <Button kind="primary" type="submit" autofocus isBusy={save.isBusy}>
        Save
      </Button>
    </>
  );
  return (
    <Dialog
      isWide
      title={
        <>
          Save <Text class="value-name" value={key} charactersMax={200} />?
        </>
      }
      footer={footer}
      onClose={back}
      onSubmit={save.run}
    >
      <ProblemNotice problem={save.problem} />
      <StageWarning of={{ key }} />
      {!save.problem && <WriteVerdict keyBytes={key} value={mine} />}
      {!save.problem && <SchemaVerdict keyBytes={key} value={mine} hidesRefusals />}
      {hasMergeMarks(text) && (
        <Notice tone="warning">The value still has the marks of a merge.</Notice>
      )}
      <SyntaxVerdict keyBytes={key} value={mine} language={language} />
      <Diff
        name={key}
        title={base.pair ? `Changes to revision ${base.revision}` : "A new key, without a lease"}
        before={base.value}
        after={mine}
      />
    </Dialog>
  );
}

interface ConflictProps extends Sides {
  readonly theirs: Stored;
  readonly onDiscard: () => void;
  /** Continues with a value that will replace theirs. Nothing is saved without another review. */
  readonly onResolve: (base: Stored, mine: Uint8Array, next: "edit" | "review") => void;
}

export function ConflictDialog({
  keyBytes: key,
  base,
  mine,
  theirs,
  onClose,
  onDiscard,
  onResolve,
}: ConflictProps) {
  const merged = useMemo(() => {
    if (!theirs.pair || isOpaque(base) || isOpaque(theirs)) return undefined;
    return merge({ base: base.value, mine, theirs: theirs.value });
  }, [base, mine, theirs]);
  const footer = (
    <>
      <Button onClick={() => confirm("Discard your unsaved changes?") && onDiscard()}>
        Discard mine
      </Button>
      <span class="grow" />
      <Button onClick={() => onResolve(theirs, mine, "review")}>
        {theirs.pair ? "Replace theirs…" : "Create it again…"}
      </Button>
      {merged && (
        <Button
          kind="primary"
          autofocus
          onClick={() => onResolve(theirs, merged.value, merged.overlaps > 0 ? "edit" : "review")}
        >
          Merge both…
        </Button>
      )}
    </>
  );
  return (
    <Dialog isWide title="This key has changed meanwhile" footer={footer} onClose={onClose}>
      <Notice tone="warning">
        <Author of={theirs} /> has{" "}
        {theirs.pair ? `saved revision ${theirs.revision}` : "deleted the key"} while you were
        editing, so yours is not saved yet.{" "}
        {merged &&
          (merged.overlaps > 0
            ? "You have changed the same lines: a merge opens both versions in the editor."
            : "You have changed different lines, so a merge keeps both changes.")}
      </Notice>
      <div class="grid value-sides">
        <Diff name={key} title="Their change" before={base.value} after={theirs.value} />
        <Diff name={key} title="Your change" before={base.value} after={mine} />
      </div>
    </Dialog>
  );
}
