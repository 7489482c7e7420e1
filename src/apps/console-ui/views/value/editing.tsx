/** An edit, from the editor through the review to the save, or to a conflict and back. */
import type { VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import {
  bytesToAnyText,
  bytesToKey,
  equalBytes,
  indentJson,
  isJson,
} from "../../../../common/base/index.ts";
import { blanksWarning } from "../../../../wire/properties/index.ts";
import { Button } from "../../parts/button.tsx";
import { Notice } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { useDraft } from "../../shell/drafts.ts";
import { useLeaveGuard } from "../../shell/router.ts";
import { Author } from "./about.tsx";
import { bytesOf, type Draft, hexDraft, problemOf, textDraft } from "./draft.ts";
import { Editor } from "./editor.tsx";
import { hasMergeMarks } from "./merge.ts";
import { ConflictDialog, ReviewDialog } from "./save-dialogs.tsx";
import { isOpaque, type Stored } from "./stored.ts";
import { languageOf } from "./syntax.ts";
import { SchemaVerdict, SyntaxVerdict } from "./verdict.tsx";

export interface Edit {
  /** The stored value that the user has seen, and may therefore overwrite. */
  readonly base: Stored;
  readonly draft: Draft;
}

export const editOf = (base: Stored, value = base.value): Edit => ({
  base,
  draft: isOpaque(base) ? hexDraft(value) : textDraft(value),
});

type Step =
  | { readonly kind: "edit" }
  | { readonly kind: "review"; readonly mine: Uint8Array }
  | { readonly kind: "conflict"; readonly mine: Uint8Array; readonly theirs: Stored };

interface Props {
  readonly keyBytes: Uint8Array;
  readonly start: Edit;
  /** The key as the page has last read it. */
  readonly latest: Stored | undefined;
  readonly onDone: () => void;
}

export function Editing({ keyBytes, start, latest, onDone }: Props) {
  const [edit, setEdit] = useDraft(`edit ${bytesToKey(keyBytes)}`, start);
  const [step, setStep] = useState<Step>({ kind: "edit" });
  const { base, draft } = edit;
  const hasChanges = useHasChanges(edit);
  const problem = useMemo(() => problemOf(draft), [draft]);
  const typed = useMemo(() => (problem ? undefined : bytesOf(draft)), [draft]);
  const language = useMemo(
    () => languageOf(bytesToAnyText(keyBytes), bytesToAnyText(start.base.value)),
    [],
  );
  useLeaveGuard(hasChanges);
  const theirs = latest && isNewer(latest, base) ? latest : undefined;

  const review = () => {
    if (!hasChanges || problem) return;
    const mine = bytesOf(draft);
    setStep(theirs ? { kind: "conflict", mine, theirs } : { kind: "review", mine });
  };
  const resolve = (newBase: Stored, mine: Uint8Array, next: "edit" | "review") => {
    setEdit(editOf(newBase, mine));
    setStep({ kind: next, mine });
  };
  const back = () => setStep({ kind: "edit" });
  const setDraft = (next: Draft) => setEdit({ base, draft: next });
  return (
    <>
      <Warnings edit={edit} theirs={theirs} />
      {typed && <BlanksWarning keyBytes={keyBytes} before={base.value} after={typed} />}
      <div class="value-frame">
        <DraftBar draft={draft} isValid={!problem} onChange={setDraft} />
        <Editor
          text={draft.text}
          language={draft.notation === "hex" ? "text" : language}
          takesFocus
          onChange={(text) => setDraft({ ...draft, text })}
          onSave={review}
        />
      </div>
      {hasChanges && typed && step.kind === "edit" && (
        <SyntaxVerdict keyBytes={keyBytes} value={typed} language={language} isTyped />
      )}
      {hasChanges && typed && <SchemaVerdict keyBytes={keyBytes} value={typed} />}
      <Actions {...{ problem, hasChanges, onDone }} onReview={review} />
      {step.kind === "review" && (
        <ReviewDialog
          {...{ keyBytes, base, language, onDone }}
          mine={step.mine}
          onClose={back}
          onConflict={(found) => setStep({ ...step, kind: "conflict", theirs: found })}
        />
      )}
      {step.kind === "conflict" && (
        <ConflictDialog
          {...step}
          keyBytes={keyBytes}
          base={base}
          onClose={back}
          onDiscard={onDone}
          onResolve={resolve}
        />
      )}
    </>
  );
}

function useHasChanges({ base, draft }: Edit): boolean {
  const draftOf = draft.notation === "hex" ? hexDraft : textDraft;
  const pristine = useMemo(() => draftOf(base.value), [base, draftOf]);
  return draft.text !== pristine.text || draft.notation !== pristine.notation || !base.pair;
}

interface ActionsProps extends Pick<Props, "onDone"> {
  readonly problem: string | undefined;
  readonly hasChanges: boolean;
  readonly onReview: () => void;
}

function Actions({ problem, hasChanges, onReview, onDone }: ActionsProps) {
  const cancel = () => (!hasChanges || confirm("Discard your unsaved changes?")) && onDone();
  return (
    <div class="row">
      <p class="grow field-error" role="alert">
        {problem}
      </p>
      <Button onClick={cancel}>Cancel</Button>
      <Button
        kind="primary"
        icon="diff"
        title="Ctrl+S"
        disabled={!hasChanges || problem !== undefined}
        onClick={onReview}
      >
        Review changes
      </Button>
    </div>
  );
}

/**
 * Whether somebody has changed or deleted the key since `base` was read. A put of the same value,
 * as by a heartbeat, does not count.
 */
function isNewer(latest: Stored, base: Stored): boolean {
  if (latest.pair === undefined) return base.pair !== undefined;
  return latest.revision > base.revision && !equalBytes(latest.value, base.value);
}

export function KubernetesWarning(): VNode {
  return (
    <Notice tone="warning">Kubernetes does not check what is saved here. Prefer kubectl.</Notice>
  );
}

/** Says when Indent, or a typed blank, turns a Java program's list into a text, or the reverse. */
export function BlanksWarning({
  keyBytes,
  before,
  after,
}: Record<"keyBytes" | "before" | "after", Uint8Array>): VNode | null {
  const warning = useMemo(
    () => blanksWarning(bytesToAnyText(keyBytes), bytesToAnyText(before), bytesToAnyText(after)),
    [keyBytes, before, after],
  );
  return warning === undefined ? null : <Notice tone="warning">Warning: {warning}</Notice>;
}

function Warnings({ edit: { base, draft }, theirs }: { edit: Edit; theirs: Stored | undefined }) {
  return (
    <>
      {base.kubernetes && <KubernetesWarning />}
      {theirs && (
        <Notice tone="warning">
          <Author of={theirs} /> has {theirs.pair ? "changed" : "deleted"} this key while you were
          editing. The review will show both sides.
        </Notice>
      )}
      {hasMergeMarks(draft.text) && (
        <Notice tone="accent">
          Where you both have changed the same lines, keep what you want, and remove the marks
          around it.
        </Notice>
      )}
    </>
  );
}

const NOTATIONS = [
  { id: "text", title: "Text" },
  { id: "hex", title: "Hex" },
] as const;

export function DraftBar({
  draft,
  isValid,
  onChange,
}: {
  draft: Draft;
  isValid: boolean;
  onChange: (draft: Draft) => void;
}) {
  const selected = draft.notation === "hex" ? "hex" : "text";
  const convert = (to: typeof selected) => {
    if (isValid && to !== selected) onChange((to === "hex" ? hexDraft : textDraft)(bytesOf(draft)));
  };
  const isOneLine = !draft.text.trimEnd().includes("\n");
  return (
    <div class="value-bar">
      <Tabs label="Edit as" tabs={NOTATIONS} selected={selected} onSelect={convert} />
      <span class="grow" />
      {isOneLine && isJson(draft.text) && (
        <Button isSmall onClick={() => onChange({ ...draft, text: indentJson(draft.text) })}>
          Indent
        </Button>
      )}
    </div>
  );
}
