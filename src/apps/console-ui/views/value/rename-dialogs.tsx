/** A rename is one transaction, and never replaces a key that exists. */
import { anyTextToBytes, counted, equalBytes } from "../../../../common/base/index.ts";
import type { PrefixAnswer, Written } from "../../../console/api/value-types.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { PreviewedRefusal } from "../../parts/refusal.tsx";
import { Loaded, ProblemNotice } from "../../parts/states.tsx";
import { getJson, send, useAction, useLoad } from "../../shell/api.ts";
import { parseQuery } from "../../shell/bytes.ts";
import { href, navigate } from "../../shell/router.ts";
import { deleteOf, StageWarning } from "../rollout/stage-warning.tsx";
import { KeyField, useTypedKey } from "./key-field.tsx";
import { usePreviewedWrite } from "./previewed-write.tsx";
import { showKey, type Stored } from "./stored.ts";
import { offerUndo } from "./undo.tsx";

interface Props {
  readonly keyBytes: Uint8Array;
  /** The key as the page shows it now. */
  readonly stored: Stored;
  readonly onClose: () => void;
}

export function RenameKeyDialog({ keyBytes: key, stored, onClose }: Props) {
  const target = useTypedKey("key's new name", key);
  const action = useAction(async () => {
    const revision = await rename(key, target.key, stored.revision);
    const undo = async () => void (await rename(target.key, key, revision));
    offerUndo("Renamed the key", deleteOf({ key: target.key }), undo);
    onClose();
  });
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" type="submit" disabled={!target.isReady} isBusy={action.isBusy}>
        Rename
      </Button>
    </>
  );
  return (
    <Dialog
      title="Rename this key"
      footer={footer}
      onClose={onClose}
      onSubmit={() => target.isReady && action.run()}
    >
      <ProblemNotice problem={action.problem} />
      <StageWarning {...deleteOf({ key })} />
      {target.isReady && !action.problem && !action.isBusy && (
        <PreviewedRefusal
          of="rename"
          request={() => ({ params: { key, to: target.key, seen: stored.revision } })}
          inputs={[target.name]}
          isTyped
        />
      )}
      <KeyField label="New name" state={target} />
      <p class="muted">
        The value{stored.pair?.lease ? " and the lease move" : " moves"} in one transaction.
        Programs see the old key deleted, and its history stays with the old name.
      </p>
    </Dialog>
  );
}

/** Resolves with the new revision. If the page still shows the old key, it moves to the new one. */
async function rename(key: Uint8Array, to: Uint8Array, seen: number): Promise<number> {
  const { revision } = await send<Written>("POST", "/api/rename", { params: { key, to, seen } });
  if (isShown("key", key)) showKey(to);
  return revision!;
}

export function RenamePrefixDialog({
  prefix,
  onClose,
}: {
  prefix: Uint8Array;
  onClose: () => void;
}) {
  const load = useLoad((signal) => getJson<PrefixAnswer>("/api/prefix", { prefix }, signal), []);
  const { count = 0, seen = 0 } = load.data ?? {};
  const target = useTypedKey("folder's new name", prefix);
  const to = anyTextToBytes(target.name.replace(/\/?$/, "/"));
  const isReady = target.isReady && count > 0 && !load.isLoading;
  const action = usePreviewedWrite(load, async () => {
    const revision = await renamePrefix({ prefix, to, seen });
    const back = { prefix: to, to: prefix, seen: revision, undo: true };
    const undo = async () => void (await renamePrefix(back));
    offerUndo(`Renamed ${counted(count, "key")}`, deleteOf({ prefix: to }), undo);
    onClose();
  });
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" type="submit" disabled={!isReady} isBusy={action.isBusy}>
        Rename
      </Button>
    </>
  );
  return (
    <Dialog
      title="Rename this folder"
      footer={footer}
      onClose={onClose}
      onSubmit={() => isReady && action.run()}
    >
      {action.notice}
      <StageWarning {...deleteOf({ prefix })} />
      {isReady && !action.problem && !action.isBusy && (
        <PreviewedRefusal
          of="prefix/rename"
          request={() => ({ params: { prefix, to, seen } })}
          inputs={[target.name, seen]}
          isTyped
        />
      )}
      <KeyField label="New name" state={target} />
      <Loaded load={load} needs="the permission to read all of these keys">
        {() => (
          <p class="muted">
            One transaction moves <b>{counted(count, "key")}</b>. Programs see the old keys deleted,
            and their history stays with the old names.
          </p>
        )}
      </Loaded>
    </Dialog>
  );
}

type PrefixRename = {
  readonly prefix: Uint8Array;
  readonly to: Uint8Array;
  readonly seen: number;
  readonly undo?: boolean;
};

async function renamePrefix(params: PrefixRename): Promise<number> {
  const { prefix, to } = params;
  const { revision } = await send<Written>("POST", "/api/prefix/rename", { params });
  if (isShown("prefix", prefix)) navigate(href("/keys", { prefix: to }));
  return revision!;
}

function isShown(parameter: "key" | "prefix", name: Uint8Array): boolean {
  const shown = parseQuery(location.search).get(parameter);
  return shown !== undefined && equalBytes(shown, name);
}
