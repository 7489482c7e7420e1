/** The diff of several edits before their save, and the choice of sides after a conflict. */
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { bytesToKey, compareBytes, counted, looksSecret } from "../../../../common/base/index.ts";
import { Badge, CHANGE_TONES } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { PreviewedRefusal } from "../../parts/refusal.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { useAction } from "../../shell/api.ts";
import { StageWarning } from "../rollout/stage-warning.tsx";
import { KubernetesWarning } from "../value/editing.tsx";
import {
  countConflicts,
  type Edits,
  editJson,
  type KeyEdit,
  kindOf,
  rebased,
  reverted,
  withEdit,
} from "./edits.ts";
import { saveEdits } from "./requests.ts";
import { SyntaxBadge } from "./syntax-badge.tsx";

/** A diff may have a thousand rows, so the review shows this many at first, and more on request. */
const PART_EDITS = 50;

interface Props {
  readonly edits: Edits;
  /** Gets the edits that remain. When none does, the caller must stop rendering the review. */
  readonly onChange: (edits: Edits) => void;
  readonly onClose: () => void;
}

export function Review({ edits, onChange, onClose }: Props): VNode {
  const save = useAction(async () => onChange(await saveEdits(edits)));
  const mayHaveSaved = useRef(false);
  if (save.problem?.isUncertain) mayHaveSaved.current = true;
  const [shown, setShown] = useState(PART_EDITS);
  const conflicts = countConflicts(edits);
  const sorted = [...edits.values()].sort(conflictsFirst);
  const top = useRef<HTMLDivElement>(null);
  // A refusal must come into view, and the button that had the focus may be gone or disabled.
  useLayoutEffect(() => {
    if (conflicts > 0 || save.problem) top.current!.focus();
    else top.current!.closest("form")!.querySelector<HTMLElement>("[type=submit]")!.focus();
  }, [conflicts, save.problem]);
  // The end of a save replaces all edits, so none may change while it runs.
  const back = () => save.isBusy || onClose();
  const change = (edit: KeyEdit) => save.isBusy || onChange(withEdit(edits, edit));
  const footer = (
    <>
      <span class="grow muted optional">One transaction saves all changes, or none.</span>
      <Button disabled={save.isBusy} onClick={back}>
        Back
      </Button>
      <Button kind="primary" type="submit" disabled={conflicts > 0} isBusy={save.isBusy}>
        Save all
      </Button>
    </>
  );
  const title = `Save ${counted(edits.size, "change")}?`;
  return (
    <Dialog isWide title={title} footer={footer} onClose={back} onSubmit={save.run}>
      <div ref={top} class="stack review-top" tabIndex={-1}>
        <ProblemNotice problem={save.problem} />
        {!save.problem && (
          <PreviewedRefusal
            of="edits"
            request={() => ({ body: { edits: sorted.map(editJson) } })}
            inputs={[edits]}
          />
        )}
        {mayHaveSaved.current && (
          <Notice tone="warning">
            An attempt got no answer, so all of its changes may have been saved. Save again to
            check.
          </Notice>
        )}
        {conflicts > 0 && (
          <Notice tone="danger">
            Nothing was saved{mayHaveSaved.current && " this time"}, because{" "}
            {counted(conflicts, "key has", "keys have")} changed meanwhile. Your edits are kept:
            choose a side, and save again.
          </Notice>
        )}
        <StageWarning
          of={sorted.map(({ key }) => key)}
          deleted={sorted.filter(({ value }) => value === undefined).map(({ key }) => key)}
        />
        {sorted.some(({ base }) => base.isKubernetes) && <KubernetesWarning />}
        <Counts edits={sorted} />
      </div>
      {sorted.slice(0, shown).map((edit) => (
        <Change key={bytesToKey(edit.key)} edit={edit} onChange={change} />
      ))}
      {shown < edits.size && (
        <Button icon="chevron-down" onClick={() => setShown(shown + PART_EDITS)}>
          {counted(edits.size - shown, "more change")}
        </Button>
      )}
    </Dialog>
  );
}

function conflictsFirst(a: KeyEdit, b: KeyEdit): number {
  return Number(!a.theirs) - Number(!b.theirs) || compareBytes(a.key, b.key);
}

function Counts({ edits }: { edits: readonly KeyEdit[] }): VNode {
  return (
    <div class="row">
      {Object.entries(CHANGE_TONES).map(([kind, tone]) => {
        const { length } = edits.filter((edit) => kindOf(edit) === kind);
        return (
          length > 0 && (
            <Badge key={kind} tone={tone}>
              {length} {kind}
            </Badge>
          )
        );
      })}
    </div>
  );
}

function Change({ edit, onChange }: { edit: KeyEdit; onChange: (edit: KeyEdit) => void }): VNode {
  const { key, base, value, source, theirs } = edit;
  const kind = kindOf(edit);
  const name = source && looksSecret(source) ? source : key;
  const drop = () => onChange(reverted(edit));
  const isTyped = value !== undefined && source === undefined;
  const keepTheirs = () => (!isTyped || confirm("Discard your change of this key?")) && drop();
  return (
    <section class="key-change" aria-label={visibleText(key)}>
      <div class="key-change-head">
        <Badge tone={theirs ? "warning" : CHANGE_TONES[kind]}>{theirs ? "conflict" : kind}</Badge>
        <Text class="mono grow" value={key} charactersMax={300} />
        <SyntaxBadge edit={edit} />
        {base.lease && value && !theirs && <Badge icon="timer">keeps its lease</Badge>}
        {theirs && theirs.lease !== base.lease && (
          <Badge tone="warning">
            {theirs.value ? "its lease has changed" : "would return without its lease"}
          </Badge>
        )}
        {theirs ? (
          <>
            <Button isSmall onClick={keepTheirs}>
              Keep theirs
            </Button>
            <Button isSmall onClick={() => onChange(rebased(edit, theirs))}>
              Use mine
            </Button>
          </>
        ) : (
          <Button kind="quiet" isSmall icon="undo" label="Discard this change" onClick={drop} />
        )}
      </div>
      {theirs ? (
        <div class="review-sides">
          <Diff
            name={name}
            title={`${theirs.value ? "Saved" : "Deleted"} by ${visibleText(theirs.author ?? "somebody else")}`}
            before={base.value}
            after={theirs.value}
          />
          <Diff
            name={name}
            title={value ? "Your change" : "Your deletion"}
            before={base.value}
            after={value}
          />
        </div>
      ) : (
        <Diff name={name} before={base.value} after={value} />
      )}
    </section>
  );
}
