/** The view Keys: the tree at the left; at the right the folder or a key, and what changes. */
import "./keys.css";
import { bytesToKey, EMPTY_BYTES } from "../../../../common/base/index.ts";
import { Button, LinkButton } from "../../parts/button.tsx";
import { Text } from "../../parts/text.tsx";
import { useDraft } from "../../shell/drafts.ts";
import { href, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { FolderTable } from "../folder/folder-table.tsx";
import { UnsavedBar } from "../folder/unsaved.tsx";
import { Rollout } from "../rollout/rollout.tsx";
import {
  CreateDialog,
  DeletePrefixDialog,
  ExportDialog,
  ImportDialog,
  RenamePrefixDialog,
  ValuePane,
} from "../value/index.ts";
import { Browser } from "./browser.tsx";
import { Feed } from "./feed.tsx";
import { PastDialog, PastNotice } from "./past.tsx";
import { parentOf, SLASH, unlessEmpty } from "./paths.ts";

const CRUMBS_MAX = 6;

const DIALOGS = {
  create: CreateDialog,
  delete: DeletePrefixDialog,
  rename: RenamePrefixDialog,
  import: ImportDialog,
  export: ExportDialog,
  past: PastDialog,
};
type DialogName = keyof typeof DIALOGS;

interface Opened {
  readonly name: DialogName;
  readonly prefix: Uint8Array;
}

export function KeysView() {
  const route = useRoute();
  const prefix = route.bytes("prefix") ?? EMPTY_BYTES;
  const key = unlessEmpty(route.bytes("key") ?? EMPTY_BYTES);
  const rev = route.number("rev") || undefined;
  const content =
    key === undefined ? (
      <FolderTable key={href("", { prefix, rev })} prefix={prefix} rev={rev} />
    ) : (
      <ValuePane keyBytes={key} revision={rev} />
    );
  return (
    <div class="keys" data-has-key={key !== undefined}>
      <div class="page-head">
        <Crumbs prefix={prefix} rev={rev} />
        <Actions prefix={prefix} isPast={rev !== undefined} />
      </div>
      {rev !== undefined && <PastNotice rev={rev} />}
      <div class="keys-panes">
        <Browser prefix={prefix} rev={rev} />
        <div class="keys-value">
          {key !== undefined && (
            <LinkButton
              class="keys-back"
              isSmall
              kind="quiet"
              icon="arrow-left"
              href={route.with({ key: undefined })}
            >
              Back to the folder
            </LinkButton>
          )}
          {rev === undefined ? (
            <Rollout name={key ?? prefix} isKey={key !== undefined}>
              {content}
            </Rollout>
          ) : (
            content
          )}
          {rev === undefined && <UnsavedBar />}
        </div>
        {rev === undefined && <Feed key={bytesToKey(prefix)} prefix={prefix} />}
      </div>
    </div>
  );
}

function Crumbs({ prefix, rev }: { prefix: Uint8Array; rev: number | undefined }) {
  const folders: Uint8Array[] = [];
  for (let at = prefix; at.length > 0 && folders.length < CRUMBS_MAX; at = parentOf(at))
    folders.unshift(at);
  return (
    <h1 class="keys-crumbs">
      <a href={href("/keys", { rev })}>Keys</a>
      {folders.map((folder, at) => (
        <a key={folder.length} href={href("/keys", { prefix: folder, rev })}>
          <Text value={folder.subarray(folders[at - 1]?.length)} charactersMax={60} />
        </a>
      ))}
    </h1>
  );
}

function Actions({ prefix, isPast }: { prefix: Uint8Array; isPast: boolean }) {
  const canWrite = !useSession().isReadOnly && !isPast;
  // A dialog keeps the prefix that it was opened for: the browser's Back button can change the
  // current prefix while it is open.
  const [opened, setOpened] = useDraft<Opened | undefined>("folder's dialog", undefined);
  const open = (name: DialogName) => setOpened({ name, prefix });
  const OpenDialog = opened && DIALOGS[opened.name];
  // A narrow window shows only the icons, and the label as a tooltip.
  const named = (label: string) => ({ label, children: <span class="keys-action">{label}</span> });
  return (
    <div class="keys-actions">
      {prefix.length > 0 && (
        <LinkButton
          kind="quiet"
          icon="history"
          href={href("/history", { prefix })}
          {...named("Folder history")}
        />
      )}
      <Button kind="quiet" icon="calendar" onClick={() => open("past")} {...named("As it was")} />
      <Button kind="quiet" icon="download" onClick={() => open("export")} {...named("Export")} />
      {canWrite && (
        <Button kind="quiet" icon="upload" onClick={() => open("import")} {...named("Import")} />
      )}
      {canWrite && prefix.at(-1) === SLASH && (
        <Button
          kind="quiet"
          icon="edit"
          onClick={() => open("rename")}
          {...named("Rename folder")}
        />
      )}
      {canWrite && prefix.length > 0 && (
        <Button
          kind="quiet"
          icon="trash"
          onClick={() => open("delete")}
          {...named("Delete folder")}
        />
      )}
      {canWrite && (
        <Button kind="primary" icon="plus" onClick={() => open("create")}>
          New key
        </Button>
      )}
      {OpenDialog && <OpenDialog prefix={opened.prefix} onClose={() => setOpened(undefined)} />}
    </div>
  );
}
