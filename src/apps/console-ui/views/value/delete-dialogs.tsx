/**
 * Dialogs that delete no more than the user has seen. After a later put the delete is refused,
 * unless the user then confirms it.
 */
import { useState } from "preact/hooks";
import { counted } from "../../../../common/base/index.ts";
import type { PrefixAnswer, Written } from "../../../console/api/value-types.ts";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Field } from "../../parts/field.tsx";
import { PreviewedRefusal } from "../../parts/refusal.tsx";
import { Loaded, Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, send, useAction, useLoad } from "../../shell/api.ts";
import { keyOf } from "../../shell/bytes.ts";
import { deleteOf, StageWarning } from "../rollout/stage-warning.tsx";
import { Author } from "./about.tsx";
import { usePreviewedWrite } from "./previewed-write.tsx";
import { deleteKey, readKey, type Stored } from "./stored.ts";
import { toastWithUndo } from "./undo.tsx";
import { WriteVerdict } from "./verdict.tsx";

/** To delete more keys than this, the user has to type their number. */
const CASUAL_KEYS_MAX = 100;

export function DeleteKeyDialog({
  keyBytes: key,
  seen: first,
  onClose,
}: {
  keyBytes: Uint8Array;
  seen: Stored;
  onClose: () => void;
}) {
  const [seen, setSeen] = useState(first);
  const remove = useAction(async (over: number | "any") => {
    const revision = await deleteKey(key, over);
    const now = revision === undefined ? await readKey(key) : undefined;
    if (now?.pair) return setSeen(now);
    toastWithUndo("Deleted the key", { key }, revision);
    onClose();
  });
  const footer = (
    <>
      <Button autofocus onClick={onClose}>
        Cancel
      </Button>
      {seen !== first && (
        <Button disabled={remove.isBusy} onClick={() => remove.run("any")}>
          Delete whatever it holds
        </Button>
      )}
      <Button kind="danger" type="submit" isBusy={remove.isBusy}>
        Delete
      </Button>
    </>
  );
  return (
    <Dialog
      title="Delete this key?"
      footer={footer}
      onClose={onClose}
      onSubmit={() => remove.run(seen.revision)}
    >
      <ProblemNotice problem={remove.problem} />
      <StageWarning {...deleteOf({ key })} />
      {!remove.problem && <WriteVerdict keyBytes={key} />}
      <p class="value-list mono">
        <Text value={key} />
      </p>
      {seen !== first && (
        <>
          <Notice tone="warning">
            <Author of={seen} /> has just changed it, so it was not deleted.
          </Notice>
          <Diff name={key} before={first.value} after={seen.value} />
        </>
      )}
      <p class="muted">Its history keeps the value until a compaction.</p>
    </Dialog>
  );
}

interface PrefixProps {
  readonly prefix: Uint8Array;
  readonly onClose: () => void;
}

export function DeletePrefixDialog({ prefix, onClose }: PrefixProps) {
  const load = useLoad((signal) => getJson<PrefixAnswer>("/api/prefix", { prefix }, signal), []);
  const [typed, setTyped] = useState("");
  const [guard, setGuard] = useState<"values" | "names">("values");
  const { count = 0, seen } = load.data ?? {};
  const asks = count > CASUAL_KEYS_MAX;
  const isReady =
    count > 0 && !load.isLoading && (!asks || typed.replaceAll(/\D/g, "") === `${count}`);
  const remove = usePreviewedWrite(load, async () => {
    const params = { prefix, seen, guard };
    const { revision } = await send<Written>("DELETE", "/api/prefix", { params });
    toastWithUndo(`Deleted ${counted(count, "key")}`, { prefix }, revision);
    onClose();
  });
  const footer = (
    <>
      <Button autofocus onClick={onClose}>
        Cancel
      </Button>
      <Button kind="danger" type="submit" disabled={!isReady} isBusy={remove.isBusy}>
        Delete {count > 0 && counted(count, "key")}
      </Button>
    </>
  );
  return (
    <Dialog
      title="Delete all keys with this prefix?"
      footer={footer}
      onClose={onClose}
      onSubmit={() => isReady && remove.run()}
    >
      {remove.notice}
      <StageWarning {...deleteOf({ prefix })} />
      {count > 0 && !remove.problem && (
        <PreviewedRefusal
          of="prefix/delete"
          request={() => ({ params: { prefix, seen } })}
          inputs={[seen]}
        />
      )}
      <Loaded load={load} needs="the permission to read all of these keys">
        {(found) => <Sample prefix={prefix} {...found} />}
      </Loaded>
      {remove.wasOutdated && (
        <label class="value-check">
          <input
            type="checkbox"
            onChange={(event) => setGuard(event.currentTarget.checked ? "names" : "values")}
          />
          Delete them also if their values change
        </label>
      )}
      {asks && (
        <Field label="Type the number of keys to confirm">
          <input
            inputMode="numeric"
            autocomplete="off"
            value={typed}
            onInput={(event) => setTyped(event.currentTarget.value)}
          />
        </Field>
      )}
    </Dialog>
  );
}

function Sample({ prefix, count, keys }: PrefixAnswer & { prefix: Uint8Array }) {
  return (
    <>
      <p>
        <b>{counted(count, "key")}</b> {count === 1 ? "begins" : "begin"} with{" "}
        <Text class="mono" value={prefix} />.
      </p>
      {count > 0 && (
        <ul class="value-list">
          {keys.map((one, at) => (
            <li key={at} class="mono">
              <Text value={keyOf(one)} charactersMax={200} />
            </li>
          ))}
          {count > keys.length && (
            <li class="muted">and {formatNumber(count - keys.length)} more</li>
          )}
        </ul>
      )}
    </>
  );
}
