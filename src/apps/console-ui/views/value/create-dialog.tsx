import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import { anyTextToBytes, bytesToKey } from "../../../../common/base/index.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Field } from "../../parts/field.tsx";
import { ProblemNotice } from "../../parts/states.tsx";
import { useAction } from "../../shell/api.ts";
import { useDraft } from "../../shell/drafts.ts";
import { useLeaveGuard } from "../../shell/router.ts";
import { deleteOf, StageWarning } from "../rollout/stage-warning.tsx";
import { Editor, enterGoesToEditor } from "./editor.tsx";
import { KeyField, useTypedKey } from "./key-field.tsx";
import { showKey, writeKey } from "./stored.ts";
import { languageOf } from "./syntax.ts";
import { ttlSecondsOf } from "./ttl.ts";
import { toastWithUndo } from "./undo.tsx";
import { SchemaVerdict, SyntaxVerdict, WriteVerdict } from "./verdict.tsx";

/** The dialog that creates a key. It never replaces a key that exists. */
export function CreateDialog({ prefix, onClose }: { prefix: Uint8Array; onClose: () => void }) {
  const target = useTypedKey("new key", prefix);
  const { name, key } = target;
  const [ttl, setTtl] = useDraft(`new key's TTL ${bytesToKey(prefix)}`, "");
  const [text, setText] = useDraft(`new key's value ${bytesToKey(prefix)}`, "");
  const [taken, setTaken] = useState<string | undefined>(undefined);
  const [isCreated, setCreated] = useState(false);
  const isTtlWrong = ttl.trim() !== "" && ttlSecondsOf(ttl) === undefined;
  const language = languageOf(name, "");
  const isReady = target.isReady && !isTtlWrong;
  const value = useMemo(() => anyTextToBytes(text), [text]);
  const create = useAction(async () => {
    if (!isReady) return;
    const revision = await writeKey(key, value, 0, ttlSecondsOf(ttl));
    if (revision === undefined) return setTaken(name);
    toastWithUndo("Created the key", { key }, revision, deleteOf({ key }));
    setCreated(true);
  });
  useLeaveGuard(text !== "" && !isCreated);
  // Navigate in an effect, once the leave guard above has been removed.
  useLayoutEffect(() => {
    if (!isCreated) return;
    onClose();
    showKey(key);
  }, [isCreated]);
  const close = () => (text === "" || confirm("Discard the new key?")) && onClose();
  const footer = (
    <>
      <Button onClick={close}>Cancel</Button>
      <Button kind="primary" type="submit" disabled={!isReady} isBusy={create.isBusy}>
        Create
      </Button>
    </>
  );
  return (
    <Dialog isWide title="New key" footer={footer} onClose={close} onSubmit={create.run}>
      <ProblemNotice problem={create.problem} />
      <KeyField
        label="Key"
        state={target}
        onKeyDown={enterGoesToEditor}
        error={taken === name && "This key exists already, and was left as it is."}
      />
      {target.isReady && <StageWarning of={{ key }} />}
      <div class="field">
        <span class="value-label">Value</span>
        <div class="value-frame value-new">
          <Editor text={text} language={language} onChange={setText} onSave={create.run} />
        </div>
      </div>
      {text !== "" && <SyntaxVerdict keyBytes={key} value={value} language={language} isTyped />}
      {target.isReady && text !== "" && (
        <>
          {!create.problem && <WriteVerdict keyBytes={key} value={value} isTyped />}
          <SchemaVerdict keyBytes={key} value={value} hidesRefusals={!create.problem} />
        </>
      )}
      <Field
        label="TTL"
        hint="Optional. The key is deleted after this time: seconds, or a time such as 15m, 2h or 7d."
        error={isTtlWrong && "A TTL is a whole number above 0: seconds, or with s, m, h or d."}
      >
        <input
          class="value-ttl"
          autocomplete="off"
          placeholder="none"
          value={ttl}
          onInput={(event) => setTtl(event.currentTarget.value)}
        />
      </Field>
    </Dialog>
  );
}
