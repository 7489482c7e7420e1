/** A policy is written only after a trial, and only if nobody has changed it meanwhile. */
import { useMemo, useState } from "preact/hooks";
import {
  bytesToAnyText,
  counted,
  EMPTY_BYTES,
  isJson,
  textToBytes,
} from "../../../../common/base/index.ts";
import { readValueFile } from "../../../../wire/key-files/index.ts";
import { policyKey } from "../../../../wire/policy/index.ts";
import type { PolicyInfo, PolicyTrial } from "../../../console/api/policies-types.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Field } from "../../parts/field.tsx";
import { Loaded, Notice, ProblemNotice } from "../../parts/states.tsx";
import { type Column, Table } from "../../parts/table.tsx";
import { Text } from "../../parts/text.tsx";
import { toast } from "../../parts/toast.tsx";
import { Problem, send, useAction, useLoad } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { useDraft } from "../../shell/drafts.ts";
import { useLeaveGuard } from "../../shell/router.ts";
import { Editor, enterGoesToEditor } from "../value/editor.tsx";
import { deleteKey, readKey, type Stored, writeKey } from "../value/stored.ts";
import { toastWithUndo } from "../value/undo.tsx";
import { SyntaxVerdict } from "../value/verdict.tsx";
import "../value/value.css";
import { jsonAsYaml } from "../value/parsers.ts";

const TEMPLATE = `prefix: shop/
maxBytes: 64MiB # all stored revisions, not only the current values
# maxKeys: 10000
# maxDelete: 10 # keys in one request
# parse: true # .yaml, .yml, .json, .toml and .properties must parse
# schema: { type: object, properties: { workers: { type: integer } } }
# audit: writes # or all
# mode: warn # count and log, but refuse nothing
`;
const CHANGED =
  "Somebody has changed this policy meanwhile, so nothing was done. Close this, and look again.";

interface Props {
  /** Undefined for a new policy. */
  readonly name: string | undefined;
  /** The members that enforce no policies. */
  readonly ignoring: readonly string[];
  readonly onClose: () => void;
}

export function PolicyDialog({ name, ignoring, onClose }: Props) {
  const load = useLoad(async () => name !== undefined && (await readKey(policyKey(name))), []);
  if (name === undefined) return <PolicyForm {...{ name, ignoring, onClose }} />;
  if (load.data) return <PolicyForm {...{ name, ignoring, onClose }} stored={load.data} />;
  return (
    <Dialog title="Edit the policy" onClose={onClose}>
      <Loaded load={load} needs="permission to read the policy's key">
        {() => null}
      </Loaded>
    </Dialog>
  );
}

function textOf(base: Stored | undefined): string {
  const text = base ? bytesToAnyText(base.value) : TEMPLATE;
  return isJson(text) ? jsonAsYaml(text) : text;
}

/** Reads the text as `quordctl policy set` does. */
async function trialOf(name: string, text: string): Promise<PolicyTrial> {
  const doubts: string[] = [];
  const fields = readValueFile(textToBytes(text), "yaml", (doubt) => doubts.push(doubt));
  const options = { params: { name }, body: JSON.stringify(fields ?? {}) };
  const trial = await send<PolicyTrial>("POST", "/api/policies/try", options);
  return { ...trial, warnings: [...doubts, ...trial.warnings] };
}

function PolicyForm({ name: given, stored, ignoring, onClose }: Props & { stored?: Stored }) {
  // A draft may replace only the version from which it began, also after a new sign-in.
  const [base] = useDraft(`policy's base ${given ?? ""}`, stored);
  const [first] = useState(() => textOf(base));
  const [name, setName] = useDraft(`policy's name ${given ?? ""}`, given ?? "");
  const [text, setText] = useDraft(`policy's text ${given ?? ""}`, first);
  const value = useMemo(() => textToBytes(text), [text]);
  const [tried, setTried] = useState<{ name: string; text: string; trial: PolicyTrial }>();
  const trial = tried?.name === name && tried.text === text ? tried.trial : undefined;
  const next = useAction(async () => {
    if (trial === undefined) return setTried({ name, text, trial: await trialOf(name, text) });
    const key = policyKey(name);
    const revision = await writeKey(key, textToBytes(trial.stored), base?.revision ?? 0);
    if (revision === undefined)
      throw new Problem(412, base ? CHANGED : "A policy has this name already.");
    if (ignoring.length === 0) toastWithUndo("Saved the policy", { key }, revision);
    else
      toast(`The policy is stored, but not in force on ${ignoring.join(", ")}.`, {
        tone: "danger",
      });
    onClose();
  });
  useLeaveGuard(text !== first);
  const close = () => (text === first || confirm("Discard your unsaved changes?")) && onClose();
  const footer = (
    <>
      <Button onClick={close}>Cancel</Button>
      <Button kind="primary" type="submit" disabled={name === ""} isBusy={next.isBusy}>
        {trial ? "Save" : "Check"}
      </Button>
    </>
  );
  return (
    <Dialog
      isWide
      title={base ? "Edit the policy" : "New policy"}
      footer={footer}
      onClose={close}
      onSubmit={next.run}
    >
      <Field label="Name">
        <input
          autofocus={!base}
          autocomplete="off"
          readOnly={base !== undefined}
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
          onKeyDown={enterGoesToEditor}
        />
      </Field>
      <div class="field">
        <span class="value-label">Policy, in YAML or JSON</span>
        <div class="value-frame value-new">
          <Editor text={text} language="yaml" onChange={setText} onSave={next.run} />
        </div>
      </div>
      <SyntaxVerdict keyBytes={EMPTY_BYTES} value={value} language="yaml" isTyped />
      <ProblemNotice problem={next.problem} />
      {trial && <Trial trial={trial} />}
    </Dialog>
  );
}

const BROKEN_COLUMNS: readonly Column<PolicyTrial["broken"][number]>[] = [
  { title: "Key", cell: (row) => <Text class="mono" value={keyOf(row)} charactersMax={200} /> },
  { title: "Problem", cell: ({ problem }) => <Text value={problem} /> },
];

function Trial({
  trial: { stops, warnings, skippedRules, broken, brokenCount, unchecked },
}: {
  trial: PolicyTrial;
}) {
  return (
    <>
      {brokenCount === 0 && <Notice tone="success">The policy is valid.</Notice>}
      {[...stops, ...warnings].map((sentence) => (
        <Notice key={sentence} tone="warning">
          <Text value={sentence} />
        </Notice>
      ))}
      {skippedRules.length > 0 && (
        <Notice>
          These rules of the schema are not enforced: <Text value={skippedRules.join("; ")} />
        </Notice>
      )}
      {unchecked && (
        <Notice tone="warning">
          Not all stored keys were checked: <Text value={unchecked} />
        </Notice>
      )}
      {brokenCount > 0 && (
        <>
          <Notice tone="warning">
            {counted(brokenCount, "stored key breaks", "stored keys break")} the policy. Stored
            values stay, and can be deleted, but each new one must fit.
          </Notice>
          <Table
            label="Keys that break the policy"
            columns={BROKEN_COLUMNS}
            rows={broken}
            rowKey={(row) => keyOf(row).join()}
          />
        </>
      )}
    </>
  );
}

export function DeletePolicyDialog({
  policy,
  onClose,
}: {
  policy: PolicyInfo;
  onClose: () => void;
}) {
  const remove = useAction(async () => {
    const key = policyKey(policy.name);
    const revision = await deleteKey(key, policy.revision);
    if (revision === undefined) throw new Problem(412, CHANGED);
    toastWithUndo("Deleted the policy", { key }, revision);
    onClose();
  });
  const footer = (
    <>
      <Button autofocus onClick={onClose}>
        Cancel
      </Button>
      <Button kind="danger" type="submit" isBusy={remove.isBusy}>
        Delete
      </Button>
    </>
  );
  return (
    <Dialog title="Delete this policy?" footer={footer} onClose={onClose} onSubmit={remove.run}>
      <ProblemNotice problem={remove.problem} />
      <p>
        The limits, the schema and the audit of <Text class="mono" value={policy.name} /> end. The
        keys of its prefix stay.
      </p>
    </Dialog>
  );
}
