/** The keys of a folder and of its subfolders with their values, one page at a time. */
import type { VNode } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import {
  anyTextToBytes,
  bytesToKey,
  compareBytes,
  concatBytes,
  counted,
} from "../../../../common/base/index.ts";
import type { FolderPage } from "../../../console/api/folder/folder-types.ts";
import { Button, LinkButton } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { useLastLoaded } from "../../parts/pager.tsx";
import { Empty, Failure, Loaded } from "../../parts/states.tsx";
import { getJson, type Load, type Problem, useLoad } from "../../shell/api.ts";
import { href, keyOf, startsWith } from "../../shell/bytes.ts";
import { useDraft } from "../../shell/drafts.ts";
import { type Change, useLive, useRetryWhileDenied } from "../../shell/live.ts";
import { useSession } from "../../shell/session.ts";
import { useStore } from "../../shell/store.ts";
import { comesOrGoes, RELOAD_MS, useThrottled } from "../keys/listing.ts";
import { folderOf } from "../keys/paths.ts";
import { moveInColumn } from "./cells.tsx";
import { AddDialog, EditDialog } from "./dialogs.tsx";
import { type KeyEdit, kindOf, NO_EDITS } from "./edits.ts";
import { Row } from "./row.tsx";
import { unsaved } from "./unsaved.tsx";

interface Props {
  readonly prefix: Uint8Array;
  /** If set, the keys are shown as of this revision, read-only. */
  readonly rev: number | undefined;
}

/** Where a page begins: after which key, and after how many. */
interface Start {
  readonly after?: Uint8Array;
  readonly offset: number;
}

type Page = FolderPage & Pick<Start, "offset">;

/** Give it a Preact `key` of its props, so that another folder begins at its first page. */
export function FolderTable({ prefix, rev }: Props): VNode {
  const canWrite = !useSession().isReadOnly && rev === undefined;
  const [trail, setTrail] = useState<readonly Start[]>([{ offset: 0 }]);
  const [filter, setFilter] = useState("");
  const filtered = useMemo(() => concatBytes([prefix, anyTextToBytes(filter)]), [filter]);
  const load = usePage({ prefix: filtered, rev }, trail.at(-1)!);
  const place = href("", { prefix, rev });
  const [isAdding, setAdding] = useDraft(`adds a row ${place}`, false);
  const [opened, setOpened] = useDraft<KeyEdit | undefined>(`edits a row ${place}`, undefined);
  const page = load.data;
  const table = (
    <section class="folder" aria-label="Keys and values">
      <div class="folder-bar">
        <h2>{page ? counted(page.offset + page.count, "key") : "Keys"}</h2>
        {page && <Pages page={page} trail={trail} onChange={setTrail} />}
        <input
          class="folder-filter"
          aria-label="Filter by prefix"
          placeholder="Filter by prefix"
          autocapitalize="off"
          spellcheck={false}
          value={filter}
          onInput={(event) => {
            setFilter(event.currentTarget.value);
            setTrail(trail.slice(0, 1));
          }}
        />
        {prefix.length > 0 && rev === undefined && (
          <LinkButton icon="swap" href={href("/compare", { from: prefix })}>
            Compare with…
          </LinkButton>
        )}
        {canWrite && (
          <Button icon="plus" onClick={() => setAdding(true)}>
            Add row
          </Button>
        )}
      </div>
      <Loaded load={load}>
        {({ offset, rows }) => (
          <Rows key={offset} {...{ prefix, rows, canWrite }} onOpen={setOpened} />
        )}
      </Loaded>
    </section>
  );
  // A dialog keeps its text also if the user loses the right to read the folder.
  return (
    <>
      {load.problem?.status === 403 ? <Denied prefix={prefix} problem={load.problem} /> : table}
      {isAdding && <AddDialog prefix={prefix} onClose={() => setAdding(false)} />}
      {opened && <EditDialog edit={opened} onClose={() => setOpened(undefined)} />}
    </>
  );
}

/** Few users may read all keys, so at the top a refusal is no failure. */
function Denied({ prefix, problem }: { prefix: Uint8Array; problem: Problem }): VNode {
  if (prefix.length > 0)
    return <Failure problem={problem} needs="the permission to read this folder" />;
  return (
    <Empty icon="key" title="Choose a folder or a key">
      <kbd>/</kbd> searches, the arrow keys move in the tree, and <kbd>Enter</kbd> opens.
    </Empty>
  );
}

function usePage({ prefix, rev }: Props, { after, offset }: Start): Load<Page> {
  const read = async (signal: AbortSignal): Promise<Page> => ({
    ...(await getJson<FolderPage>("/api/folder", { prefix, rev, after }, signal)),
    offset,
  });
  const load = useLastLoaded(useLoad(read, [prefix, after]));
  const reloadSoon = useThrottled(load.reload, RELOAD_MS);
  useLive(rev === undefined ? prefix : undefined, ({ changes, hasGap }) => {
    const ids = new Set(load.data?.rows.map((row) => bytesToKey(keyOf(row))));
    const matters = (change: Change) => comesOrGoes(change) || ids.has(bytesToKey(change.key));
    if (hasGap || load.isLoading || changes.some(matters)) reloadSoon();
  });
  useRetryWhileDenied(load);
  // After a save, the old values would otherwise show again until the change is reported.
  useEffect(() => unsaved.listen(() => unsaved.value === NO_EDITS && load.reload()), []);
  return load;
}

interface PagesProps {
  readonly page: Page;
  /** The starts of all pages up to the wanted one, which may still be loading. */
  readonly trail: readonly Start[];
  readonly onChange: (trail: readonly Start[]) => void;
}

function Pages({ page: { offset, rows, count }, trail, onChange }: PagesProps): VNode | null {
  const isLast = rows.length === count;
  if (offset === 0 && isLast) return null;
  const end = offset + rows.length;
  const before = (limit: number) => trail.filter((start) => start.offset < limit);
  const next = () => onChange([...before(end), { after: keyOf(rows.at(-1)!), offset: end }]);
  return (
    <nav class="row" aria-label="Pages">
      <Button
        kind="quiet"
        icon="chevron-left"
        label="Previous page"
        disabled={offset === 0}
        onClick={() => onChange(before(offset))}
      />
      <span class="muted number">
        {formatNumber(Math.min(offset + 1, end))}–{formatNumber(end)}
      </span>
      <Button
        kind="quiet"
        icon="chevron-right"
        label="Next page"
        disabled={isLast}
        onClick={next}
      />
    </nav>
  );
}

interface RowsProps extends Pick<Props, "prefix">, Pick<Page, "rows"> {
  readonly canWrite: boolean;
  readonly onOpen: (edit: KeyEdit) => void;
}

/** Added keys come first on every page, so that a new row is always in sight. */
function Rows({ prefix, rows, canWrite, onOpen }: RowsProps): VNode {
  const all = useStore(unsaved);
  const edits = canWrite ? all : NO_EDITS;
  const stored = new Map(rows.map((row) => [bytesToKey(keyOf(row)), row]));
  const added = [...edits]
    .filter(([id, edit]) => kindOf(edit) === "added" && !stored.has(id))
    .map(([, { key }]) => key)
    .filter((key) => startsWith(key, prefix));
  const keys = [...added.sort(compareBytes), ...rows.map(keyOf)];
  if (keys.length === 0) return <Empty icon="key" title="No values to show" />;
  const shared = { from: folderOf(prefix).length, canWrite, onOpen };
  return (
    <div class="table sheet">
      <table aria-label="Keys and values" onKeyDown={moveInColumn}>
        <thead>
          <tr>
            <th scope="col" class="sheet-name">
              Key
            </th>
            <th scope="col">Value</th>
            <th scope="col" class="sheet-end">
              <span class="unseen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {keys.map((key) => {
            const id = bytesToKey(key);
            return (
              <Row
                key={id}
                keyBytes={key}
                stored={stored.get(id)}
                edit={edits.get(id)}
                {...shared}
              />
            );
          })}
        </tbody>
      </table>
    </div>
  );
}
