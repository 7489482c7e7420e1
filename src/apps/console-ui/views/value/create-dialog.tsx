import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { anyTextToBytes, bytesToAnyText } from "../../../../common/base/index.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Field } from "../../parts/field.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { useAction, useLoad } from "../../shell/api.ts";
import { href, navigate, useLeaveGuard } from "../../shell/router.ts";
import { Editor } from "./editor.tsx";
import { writeKey } from "./stored.ts";
import { languageOf, syntaxProblem } from "./syntax.ts";
import { toastWithUndo } from "./undo.ts";

/** Never replaces a key that exists. */
export function CreateDialog({ prefix, onClose }: { prefix: Uint8Array; onClose: () => void }) {
  const start = visibleText(prefix);
  const [typed, setTyped] = useState(start);
  const [text, setText] = useState("");
  const [taken, setTaken] = useState<string | undefined>(undefined);
  const [isCreated, setCreated] = useState(false);
  // The field shows escapes for the bytes of the prefix that it cannot hold.
  const name = typed.startsWith(start) ? bytesToAnyText(prefix) + typed.slice(start.length) : typed;
  const key = anyTextToBytes(name);
  const language = languageOf(name, "");
  const isReady = name !== "" && typed !== start;
  const { data: mistake } = useLoad(
    async () => text && syntaxProblem(text, language),
    [text, language],
  );
  const create = useAction(async () => {
    if (!isReady) return;
    const revision = await writeKey(key, anyTextToBytes(text), 0);
    if (revision === undefined) return setTaken(name);
    toastWithUndo("Created the key", { key }, revision);
    setCreated(true);
  });
  useLeaveGuard(text !== "" && !isCreated);
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => field.current!.setSelectionRange(start.length, start.length), []);
  // The guard above has to be gone before the page moves to the new key.
  useLayoutEffect(() => {
    if (!isCreated) return;
    onClose();
    navigate(href("/keys", { prefix: name.slice(0, name.lastIndexOf("/") + 1) || undefined, key }));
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
  const hint =
    name === name.trim() ? "Slashes make folders." : "The key begins or ends with a space.";
  return (
    <Dialog isWide title="New key" footer={footer} onClose={close} onSubmit={create.run}>
      <ProblemNotice problem={create.problem} />
      <Field
        label="Key"
        hint={hint}
        error={taken === name && "This key exists already, and was left as it is."}
      >
        <input
          ref={field}
          class="mono"
          autofocus
          autocomplete="off"
          spellcheck={false}
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </Field>
      <div class="field">
        <span class="value-label">Value</span>
        <div class="value-frame value-new">
          <Editor text={text} language={language} onChange={setText} onSave={create.run} />
        </div>
      </div>
      {mistake && (
        <Notice>
          This is not valid {language.toUpperCase()} yet: <Text value={mistake} />
        </Notice>
      )}
    </Dialog>
  );
}
