/** The rows of the tree. They are siblings in the document, and `aria-level` gives their depth. */
import type { ComponentChildren } from "preact";
import { useEffect, useId, useMemo, useState } from "preact/hooks";
import { bytesToAnyText, counted, equalBytes, looksSecret } from "../../../../common/base/index.ts";
import { Icon, type IconName } from "../../parts/icons.tsx";
import { Mask } from "../../parts/secret.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { startsWith, valueOf } from "../../shell/bytes.ts";
import { type Route, useRoute } from "../../shell/router.ts";
import { type Listing, useListing } from "./listing.ts";
import { type Entry, folderSource, type Source } from "./sources.ts";

/** Deeper folders open only by a click, so a key of a thousand slashes makes few requests. */
const AUTO_OPEN_LEVEL_MAX = 8;
const INDENTS_MAX = 10;
const NAME_CHARACTERS_MAX = 200;

interface Place {
  /** The depth in the tree, from 1. */
  readonly level: number;
  /** How many leading bytes of each key the parent folders already show. */
  readonly from: number;
}

function Branch({ source, ...place }: Place & { source: Source }) {
  return <RowsOrNote listing={useListing(source)} {...place} />;
}

/** The rows of a listing, or one row that says why there are none. */
export function RowsOrNote({ listing, ...place }: Place & { listing: Listing }) {
  const { data, problem } = listing.load;
  if (hasRows(listing)) return <Rows listing={listing} {...place} />;
  const failure = problem?.status === 403 ? "You may not read these keys" : problem?.message;
  return (
    <PlainRow level={place.level}>
      <Text value={data === undefined ? (failure ?? "Loading…") : "No keys"} />
    </PlainRow>
  );
}

export function hasRows({ load, toPrevious, toNext }: Listing): boolean {
  return load.data !== undefined && Boolean(load.data.entries.length || toPrevious || toNext);
}

export function Rows({ listing, level, from }: Place & { listing: Listing }) {
  const route = useRoute();
  const { load, source, isMarked, toPrevious, toNext } = listing;
  const { entries, keysLeft } = load.data!;
  return (
    <>
      {toPrevious && (
        <PlainRow level={level} icon="arrow-left" onClick={toPrevious}>
          Previous page
        </PlainRow>
      )}
      {entries.map((entry) => {
        const props = { entry, route, level, from, isMarked: isMarked(entry) };
        if (!entry.isFolder) return <KeyRow key={entry.id} {...props} />;
        return (
          <FolderRow key={entry.id} {...props} rev={source.rev} isAlone={entries.length === 1} />
        );
      })}
      {toNext && (
        <PlainRow level={level} icon="arrow-right" onClick={toNext}>
          {keysLeft === undefined ? "Next page" : `Search the next ${counted(keysLeft, "key")}`}
        </PlainRow>
      )}
    </>
  );
}

interface RowProps extends Place {
  readonly entry: Entry;
  readonly route: Route;
  readonly isMarked: boolean;
}

function KeyRow({ entry, route, level, from, isMarked }: RowProps) {
  const id = useId();
  const render = () => {
    const chosen = route.bytes("key");
    return (
      <a
        {...itemProps(id, level)}
        href={route.with({ key: entry.bytes })}
        aria-selected={chosen !== undefined && equalBytes(chosen, entry.bytes)}
        data-changed={isMarked}
      >
        <Indent level={level} />
        <span class="tree-twist" />
        <Icon name="file" />
        <Name bytes={entry.bytes.subarray(from)} />
        {entry.excerpt && <Excerpt name={entry.bytes} {...entry.excerpt} />}
        {entry.lease !== undefined && (
          <span class="tree-lease" role="img" aria-label="has a lease" title="Has a lease">
            <Icon name="timer" />
          </span>
        )}
      </a>
    );
  };
  // Memoized, because rows are rendered again four times a second while keys change.
  return useMemo(render, [entry.lease, entry.excerpt, route, isMarked]);
}

function FolderRow(props: RowProps & { rev: number | undefined; isAlone: boolean }) {
  const { entry, route, level, from, isMarked, rev, isAlone } = props;
  const id = useId();
  const chosen = route.bytes("key");
  const leadsOn =
    level <= AUTO_OPEN_LEVEL_MAX &&
    (isAlone || (chosen !== undefined && startsWith(chosen, entry.bytes)));
  const [isOpen, setOpen] = useState(leadsOn);
  useEffect(() => setOpen((was) => was || leadsOn), [chosen]);
  const toggle = (event: Event) => {
    event.preventDefault();
    setOpen(!isOpen);
  };
  return (
    <>
      <a
        {...itemProps(id, level)}
        href={route.with({ prefix: entry.bytes, q: undefined, key: undefined })}
        aria-expanded={isOpen}
        aria-selected={false}
        data-changed={isMarked}
      >
        <Indent level={level} />
        <span class="tree-twist" onClick={toggle}>
          <Icon name={isOpen ? "chevron-down" : "chevron-right"} />
        </span>
        <Icon name="folder" />
        <Name bytes={entry.bytes.subarray(from)} />
      </a>
      {isOpen && (
        <Branch
          source={folderSource(entry.bytes, rev)}
          level={level + 1}
          from={entry.bytes.length}
        />
      )}
    </>
  );
}

interface PlainRowProps {
  readonly level: number;
  readonly icon?: IconName;
  readonly onClick?: () => void;
  readonly children: ComponentChildren;
}

function PlainRow({ level, icon, onClick, children }: PlainRowProps) {
  return (
    <div
      {...itemProps(useId(), level)}
      aria-selected={false}
      data-plain={onClick ? "action" : "note"}
      onClick={onClick}
    >
      <Indent level={level} />
      <span class="tree-twist" />
      {icon && <Icon name={icon} />}
      <span class="truncate">{children}</span>
    </div>
  );
}

function itemProps(id: string, level: number) {
  return { id, class: "tree-row", role: "treeitem", "aria-level": level, tabIndex: -1 } as const;
}

function Indent({ level }: { level: number }) {
  const length = Math.min(level - 1, INDENTS_MAX);
  return (
    <>
      {Array.from({ length }, (_, at) => (
        <span key={at} class="tree-indent" />
      ))}
    </>
  );
}

type ExcerptProps = NonNullable<Entry["excerpt"]> & { readonly name: Uint8Array };

function Excerpt({ name, isAtStart, isAtEnd, hasPassword, ...json }: ExcerptProps) {
  const text = bytesToAnyText(valueOf(json)).replaceAll(/\s+/g, " ").trim();
  return (
    <span class="tree-excerpt truncate mono muted">
      {hasPassword || looksSecret(name) ? (
        <Mask />
      ) : (
        <Text value={`${isAtStart ? "" : "…"}${text}${isAtEnd ? "" : "…"}`} />
      )}
    </span>
  );
}

function Name({ bytes }: { bytes: Uint8Array }) {
  if (bytes.length === 0) return <span class="truncate grow muted">(the folder's own key)</span>;
  return (
    <span
      class="key-name grow mono"
      title={visibleText(bytes.subarray(0, 4 * NAME_CHARACTERS_MAX))}
    >
      <Text value={bytes} charactersMax={NAME_CHARACTERS_MAX} />
    </span>
  );
}
