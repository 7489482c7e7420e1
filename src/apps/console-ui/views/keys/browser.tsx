/** The left side of the view: the field for a search, and the tree. */
import { useEffect, useRef, useState } from "preact/hooks";
import { bytesToKey, concatBytes } from "../../../../common/base/index.ts";
import type { Readable } from "../../../console/api/search-types.ts";
import { LinkButton } from "../../parts/button.tsx";
import { Icon } from "../../parts/icons.tsx";
import { Empty, Loaded, Loading } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { getJson, useLoad } from "../../shell/api.ts";
import { keyOf, startsWith } from "../../shell/bytes.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { type Listing, useListing } from "./listing.ts";
import { folderOf, parentOf, unlessEmpty } from "./paths.ts";
import { hasRows, Rows, RowsOrNote } from "./rows.tsx";
import { folderSource, searchSource, type Source } from "./sources.ts";
import { Tree } from "./tree.tsx";

/** A search starts when the person has stopped typing for this long. */
const TYPING_MS = 150;

interface Scope {
  readonly prefix: Uint8Array;
  readonly rev: number | undefined;
}

export function Browser({ prefix, rev }: Scope) {
  const route = useRoute();
  const q = route.bytes("q");
  const isInValues = route.text("in") === "values";
  const frame = useRef<HTMLDivElement>(null);
  const source = folderSource(prefix, rev);
  const Results = isInValues ? ValueResults : NameResults;
  const goUp = () =>
    navigate(route.with({ q: undefined, prefix: unlessEmpty(q ? prefix : parentOf(prefix)) }));
  return (
    <section class="keys-browser" aria-label="Tree">
      <SearchField isAtTop={prefix.length === 0} onDone={() => frame.current!.focus()} />
      {q?.length ? (
        <label class="keys-search-values">
          <input
            type="checkbox"
            checked={isInValues}
            onChange={() => navigate(route.with({ in: isInValues ? undefined : "values" }))}
          />
          Search in values
        </label>
      ) : null}
      <Tree frame={frame} onUp={goUp}>
        {q?.length ? (
          <Results key={source.id + bytesToKey(q)} prefix={prefix} rev={rev} q={q} />
        ) : (
          <Folder key={source.id} source={source} />
        )}
      </Tree>
    </section>
  );
}

function SearchField({ isAtTop, onDone }: { isAtTop: boolean; onDone: () => void }) {
  const route = useRoute();
  const q = route.text("q") ?? "";
  const field = useRef<HTMLInputElement>(null);
  // What is typed, until the URL has it.
  const [typed, setTyped] = useState<string | undefined>(undefined);
  const search = (text: string) => {
    navigate(route.with({ q: text || undefined }), { replace: q !== "" });
    setTyped(undefined);
  };
  useEffect(() => {
    if (typed === undefined) return undefined;
    const timer = setTimeout(() => search(field.current!.value), TYPING_MS);
    return () => clearTimeout(timer);
  }, [typed, route]);
  useEffect(() => {
    const focus = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest(
        "input, textarea, select, dialog, [contenteditable]",
      );
      if (event.key !== "/" || event.ctrlKey || event.metaKey || isTyping) return;
      event.preventDefault();
      field.current!.focus();
      field.current!.select();
    };
    addEventListener("keydown", focus);
    return () => removeEventListener("keydown", focus);
  }, []);
  const onKeyDown = (event: KeyboardEvent) => {
    if (!["Enter", "ArrowDown", "Escape"].includes(event.key) || event.isComposing) return;
    event.preventDefault();
    search(event.key === "Escape" ? "" : field.current!.value);
    onDone();
  };
  const label = isAtTop ? "Search keys" : "Search this folder";
  return (
    <div class="keys-search" role="search">
      <Icon name="search" />
      <input
        ref={field}
        type="search"
        aria-label={label}
        placeholder={label}
        autocapitalize="off"
        autocomplete="off"
        spellcheck={false}
        value={typed ?? q}
        onInput={(event) => setTyped(event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
      <kbd class="optional" aria-hidden="true">
        /
      </kbd>
    </div>
  );
}

function Folder({ source }: { source: Source }) {
  const listing = useListing(source);
  const { prefix, rev } = source;
  if (hasRows(listing)) return <Rows listing={listing} level={1} from={folderOf(prefix).length} />;
  if (listing.load.problem?.status === 403) return <Denied rev={rev} />;
  return (
    <Loaded load={listing.load}>
      {() => (
        <Empty icon="folder" title={rev === undefined ? "No keys here" : "There were no keys here"}>
          {rev === undefined
            ? "Create or import some. Keys that others write appear by themselves."
            : "Choose another folder or revision."}
        </Empty>
      )}
    </Loaded>
  );
}

/** Two searches: a fast one for keys that begin with `q`, and a scan for keys that contain it. */
function NameResults({ prefix, rev, q }: Scope & { q: Uint8Array }) {
  const beginning = startsWith(q, prefix) ? q : concatBytes([prefix, q]);
  const begins = useListing(folderSource(beginning, rev));
  const contains = useListing(searchSource({ prefix, q, rev, in: "names", except: beginning }));
  if (isEmpty(begins) && isEmpty(contains)) {
    return <NoMatch title="No key matches" prefix={prefix} />;
  }
  // Show nothing until the first group has loaded: the cursor goes to the first row that appears.
  if (begins.load.data === undefined && begins.load.problem === undefined) return <Loading />;
  const groups = Object.entries({ "Begins with": begins, Contains: contains });
  return (
    <>
      {groups
        .filter(([, listing]) => !isEmpty(listing))
        .map(([title, listing]) => (
          <div key={title} role="group" aria-label={title}>
            <p class="tree-heading" aria-hidden="true">
              {title}
            </p>
            <RowsOrNote listing={listing} level={1} from={folderOf(prefix).length} />
          </div>
        ))}
    </>
  );
}

function ValueResults({ prefix, rev, q }: Scope & { q: Uint8Array }) {
  const listing = useListing(searchSource({ prefix, q, rev, in: "values" }));
  if (isEmpty(listing)) {
    return <NoMatch title="No value matches" prefix={prefix} />;
  }
  return <RowsOrNote listing={listing} level={1} from={folderOf(prefix).length} />;
}

function NoMatch({ title, prefix }: { title: string; prefix: Uint8Array }) {
  const url = useRoute().with({ prefix: undefined, key: undefined });
  const everywhere = prefix.length > 0 && <LinkButton href={url}>Search all keys</LinkButton>;
  return (
    <Empty title={title} action={everywhere}>
      Upper and lower case count as the same for the letters A to Z.
    </Empty>
  );
}

const isEmpty = (listing: Listing): boolean => listing.load.data !== undefined && !hasRows(listing);

/**
 * Shown if a folder may not be listed. The server lists all of a folder or nothing, so a user with
 * few rights gets links to the keys that they may read.
 */
function Denied({ rev }: Pick<Scope, "rev">) {
  const { data, problem } = useLoad((signal) => getJson<Readable>("/api/readable", {}, signal), []);
  const links = data?.ranges.map(({ isPrefix, ...json }) => {
    const bytes = keyOf(json);
    const url = href("/keys", {
      prefix: isPrefix ? bytes : undefined,
      key: isPrefix ? undefined : bytes,
      rev,
    });
    return (
      <LinkButton key={url} href={url} icon={isPrefix ? "folder" : "file"}>
        <Text value={bytes} charactersMax={32} />
      </LinkButton>
    );
  });
  return (
    <Empty icon="lock" title="You may not list this folder" action={links}>
      {problem ? (
        <Text value={problem.message} />
      ) : links?.length ? (
        "Your roles let you read these:"
      ) : (
        "Search for a prefix that you may read, or ask an administrator for a role."
      )}
    </Empty>
  );
}
