/** The dialogs that add a row to the table, and edit a long value. Neither writes to the store. */
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { anyTextToBytes, bytesToAnyText, bytesToKey } from "../../../../common/base/index.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { Problem, useAction } from "../../shell/api.ts";
import { useDraft } from "../../shell/drafts.ts";
import { useLeaveGuard } from "../../shell/router.ts";
import { bytesOf, hexDraft, problemOf, textDraft } from "../value/draft.ts";
import { BlanksWarning, DraftBar, KubernetesWarning } from "../value/editing.tsx";
import { Editor, enterGoesToEditor } from "../value/editor.tsx";
import { KeyField, useTypedKey } from "../value/key-field.tsx";
import { languageOf } from "../value/syntax.ts";
import { SchemaVerdict, SyntaxVerdict } from "../value/verdict.tsx";
import { prefersHex } from "./cells.tsx";
import { type KeyEdit, startOf } from "./edits.ts";
import { readVersion } from "./requests.ts";
import { stage, unsaved } from "./unsaved.tsx";

export function AddDialog({ prefix, onClose }: { prefix: Uint8Array; onClose: () => void }): VNode {
  const target = useTypedKey("new row", prefix);
  const { key, name, isReady } = target;
  const [text, setText] = useDraft(`new row's value ${bytesToKey(prefix)}`, "");
  const value = useMemo(() => anyTextToBytes(text), [text]);
  const language = languageOf(name, "");
  const add = useAction(async () => {
    if (!isReady) return;
    const base = await readVersion(key);
    if (base.value !== undefined || unsaved.value.has(bytesToKey(key)))
      throw new Problem(409, "This key exists already. Edit its row, or choose another name.");
    stage({ key, base, value });
    onClose();
  });
  const cancel = useCancel({ hasChanges: text !== "", onClose });
  const footer = <Footer title="Add" isReady={isReady} onCancel={cancel} />;
  return (
    <Dialog isWide title="Add a row" footer={footer} onClose={cancel} onSubmit={add.run}>
      <ProblemNotice problem={add.problem} />
      <KeyField label="Key" state={target} onKeyDown={enterGoesToEditor} />
      <div class="field">
        <span class="value-label">Value</span>
        <div class="value-frame value-new">
          <Editor text={text} language={language} onChange={setText} onSave={add.run} />
        </div>
      </div>
      {text !== "" && <SyntaxVerdict keyBytes={key} value={value} language={language} isTyped />}
    </Dialog>
  );
}

export function EditDialog({ edit, onClose }: { edit: KeyEdit; onClose: () => void }): VNode {
  const start = startOf(edit);
  const first = useMemo(() => (prefersHex(start) ? hexDraft : textDraft)(start), []);
  const language = useMemo(() => languageOf(bytesToAnyText(edit.key), bytesToAnyText(start)), []);
  const [draft, setDraft] = useDraft(`row's value ${bytesToKey(edit.key)}`, first);
  const problem = useMemo(() => problemOf(draft), [draft]);
  const value = useMemo(() => (problem ? undefined : bytesOf(draft)), [draft]);
  const apply = () => {
    if (value === undefined) return;
    stage({ ...edit, value });
    onClose();
  };
  const cancel = useCancel({ hasChanges: draft.text !== first.text, onClose });
  const title = <Text class="value-name" value={edit.key} charactersMax={200} />;
  const footer = <Footer title="Apply" isReady={!problem} onCancel={cancel} />;
  return (
    <Dialog isWide title={title} footer={footer} onClose={cancel} onSubmit={apply}>
      {edit.base.isKubernetes && <KubernetesWarning />}
      {value && <BlanksWarning keyBytes={edit.key} before={start} after={value} />}
      <div class="value-frame folder-editor">
        <DraftBar draft={draft} isValid={!problem} onChange={setDraft} />
        <Editor
          text={draft.text}
          language={draft.notation === "hex" ? "text" : language}
          takesFocus
          onChange={(text) => setDraft({ ...draft, text })}
          onSave={apply}
        />
      </div>
      {value && <SyntaxVerdict keyBytes={edit.key} value={value} language={language} isTyped />}
      {value ? (
        <SchemaVerdict keyBytes={edit.key} value={value} />
      ) : (
        <Notice tone="danger">{problem}</Notice>
      )}
    </Dialog>
  );
}

function useCancel({
  hasChanges,
  onClose,
}: {
  hasChanges: boolean;
  onClose: () => void;
}): () => void {
  useLeaveGuard(hasChanges, ["prefix"]);
  return () => (!hasChanges || confirm("Discard what you have typed?")) && onClose();
}

interface FooterProps {
  readonly title: string;
  readonly isReady: boolean;
  readonly onCancel: () => void;
}

function Footer({ title, isReady, onCancel }: FooterProps): VNode {
  return (
    <>
      <span class="grow muted optional">Nothing is saved before the review.</span>
      <Button onClick={onCancel}>Cancel</Button>
      <Button kind="primary" type="submit" title="Ctrl+Enter" disabled={!isReady}>
        {title}
      </Button>
    </>
  );
}
