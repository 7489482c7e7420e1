import { useState } from "preact/hooks";
import { bytesToAnyText, equalBytes } from "../../../../common/base/index.ts";
import { Button, CopyButton, LinkButton } from "../../parts/button.tsx";
import { Empty, Loaded } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { useLoad } from "../../shell/api.ts";
import { useDraft } from "../../shell/drafts.ts";
import { useLive, useRetryWhileDenied } from "../../shell/live.ts";
import { href } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { KeyFacts, KubernetesCard } from "./about.tsx";
import { DeleteKeyDialog } from "./delete-dialogs.tsx";
import { type Edit, Editing, editOf } from "./editing.tsx";
import { RenameKeyDialog } from "./rename-dialogs.tsx";
import { isOpaque, readKey, type Stored } from "./stored.ts";
import { Viewer } from "./viewer.tsx";
import "./value.css";

interface Props {
  readonly keyBytes: Uint8Array;
  /** If set, the key is shown as of this revision, read-only. */
  readonly revision?: number | undefined;
}

/** One key: its value, live, and the way to edit and delete it. */
export function ValuePane(props: Props) {
  return <Pane key={href("", { key: props.keyBytes, rev: props.revision })} {...props} />;
}

function Pane({ keyBytes: key, revision }: Props) {
  const { isReadOnly } = useSession();
  const load = useLoad((signal) => readKey(key, revision, signal), []);
  useLive(revision === undefined ? key : undefined, ({ changes, hasGap }) => {
    if (hasGap || changes.some((change) => equalBytes(change.key, key))) load.reload();
  });
  useRetryWhileDenied(load);
  const place = href("", { key, rev: revision });
  const [edit, setEdit] = useDraft<Edit | undefined>(`edits a key ${place}`, undefined);
  const [doomed, setDoomed] = useState<Stored | undefined>(undefined);
  const [isRenaming, setRenaming] = useDraft(`renames a key ${place}`, false);
  const stored = load.data;
  const mayChange = !isReadOnly && revision === undefined && stored?.pair && !edit;
  const name = bytesToAnyText(key);
  const finish = (close: (nothing: undefined) => void) => () => {
    close(undefined);
    load.reload();
  };
  return (
    <section class="value" aria-label="Key and value">
      <div class="value-head">
        <div class="value-title">
          <h2>
            <Text value={key} />
          </h2>
          {name.isWellFormed() && <CopyButton text={name} label="Copy the key" />}
        </div>
        <div class="row">
          <LinkButton icon="history" href={href("/history", { key })}>
            History
          </LinkButton>
          {mayChange && <Button onClick={() => setRenaming(true)}>Rename</Button>}
          {mayChange && (
            <Button icon="trash" label="Delete the key" onClick={() => setDoomed(stored)} />
          )}
          {mayChange && (
            <Button kind="primary" icon="edit" onClick={() => setEdit(editOf(stored))}>
              Edit
            </Button>
          )}
        </div>
      </div>
      {stored?.pair && <KeyFacts stored={stored} />}
      {edit ? (
        <Editing keyBytes={key} start={edit} latest={stored} onDone={finish(setEdit)} />
      ) : (
        <Loaded load={load} needs="the permission to read this key">
          {(found) => <Content name={name} stored={found} revision={revision} />}
        </Loaded>
      )}
      {doomed && <DeleteKeyDialog keyBytes={key} seen={doomed} onClose={finish(setDoomed)} />}
      {isRenaming && stored && (
        <RenameKeyDialog keyBytes={key} stored={stored} onClose={() => setRenaming(false)} />
      )}
    </section>
  );
}

function Content({
  name,
  stored,
  revision,
}: {
  name: string;
  stored: Stored;
  revision: number | undefined;
}) {
  const { pair, value, kubernetes } = stored;
  if (pair === undefined) {
    const title = revision
      ? `This key did not exist at revision ${revision}`
      : "This key does not exist";
    return (
      <Empty icon="key" title={title}>
        If it was deleted, its history shows when, and can bring it back.
      </Empty>
    );
  }
  return (
    <>
      {kubernetes && <KubernetesCard object={kubernetes} />}
      <Viewer name={name} value={value} prefersHex={isOpaque(stored)} />
    </>
  );
}
