/** The view Compare: how two folders differ, and the copy of chosen keys from one to the other. */
import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { counted, EMPTY_BYTES, formatBytes } from "../../../../common/base/index.ts";
import type { Comparison, Difference } from "../../../console/api/folder/folder-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Field } from "../../parts/field.tsx";
import { Page } from "../../parts/page.tsx";
import { Pager, useLastLoaded } from "../../parts/pager.tsx";
import { Empty, Loaded, ProblemNotice } from "../../parts/states.tsx";
import { visibleText } from "../../parts/text.tsx";
import { getJson, Problem, useAction, useLoad } from "../../shell/api.ts";
import { href, navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { parentOf } from "../keys/paths.ts";
import { folderSource } from "../keys/sources.ts";
import { type TypedKey, useTypedKey } from "../value/key-field.tsx";
import { type Chosen, copyOf, Differences, KINDS } from "./differences.tsx";
import { type Edits, NO_EDITS, withEdit } from "./edits.ts";
import { lastUndo } from "./requests.ts";
import { Review } from "./review.tsx";

/** The page holds both values of each chosen key for the review. A larger choice is refused. */
const REVIEW_BYTES_MAX = 32_000_000;

interface Folders {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export function CompareView(): VNode {
  const route = useRoute();
  const folders = {
    from: route.bytes("from") ?? EMPTY_BYTES,
    to: route.bytes("to") ?? EMPTY_BYTES,
  };
  const id = href("/compare", folders);
  // Asking for the same folders again reads them again.
  const [round, setRound] = useState(0);
  const compare = (wanted: Folders) => {
    navigate(href("/compare", { ...wanted }));
    setRound(round + 1);
  };
  return (
    <Page title="Compare folders">
      <Form key={id} {...folders} onSubmit={compare} />
      {folders.from.length > 0 && folders.to.length > 0 ? (
        <Result key={`${round} ${id}`} {...folders} onStale={() => compare(folders)} />
      ) : (
        <Empty icon="swap" title="Choose two folders">
          See how staging differs from production, for example, and copy the keys that you choose.
        </Empty>
      )}
    </Page>
  );
}

function Form({ onSubmit, ...start }: Folders & { onSubmit: (folders: Folders) => void }): VNode {
  const from = useTypedKey("source folder", start.from);
  const to = useTypedKey("target folder", start.to);
  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(
    () => form.current!.querySelector<HTMLElement>("input:invalid, [type=submit]")!.focus(),
    [],
  );
  const { data: siblings } = useLoad(
    (signal) => folderSource(parentOf(start.from), undefined).read(undefined, signal),
    [],
  );
  const submit = (event: Event) => {
    event.preventDefault();
    onSubmit({ from: from.key, to: to.key });
  };
  const field = (label: string, { typed, setTyped }: TypedKey) => (
    <Field label={label}>
      <input
        class="mono"
        required
        list="sibling-folders"
        autocomplete="off"
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
    </Field>
  );
  return (
    <form ref={form} class="compare-form" onSubmit={submit}>
      {field("Source folder", from)}
      <Button
        kind="quiet"
        icon="swap"
        label="Swap the folders"
        onClick={() => onSubmit({ from: to.key, to: from.key })}
      />
      {field("Target folder", to)}
      <Button type="submit">Compare</Button>
      <datalist id="sibling-folders">
        {siblings?.entries.map(
          ({ id, bytes, isFolder }) => isFolder && <option key={id} value={visibleText(bytes)} />,
        )}
      </datalist>
    </form>
  );
}

function Result({ from, to, onStale }: Folders & { onStale: () => void }): VNode {
  const { isReadOnly } = useSession();
  const offset = useRoute().number("offset");
  const load = useLastLoaded(
    useLoad(
      (signal) => getJson<Comparison>("/api/compare", { from, to, offset }, signal),
      [offset],
    ),
  );
  useLayoutEffect(() => lastUndo.listen(onStale), [onStale]);
  const [chosen, setChosen] = useState<Chosen>(new Map());
  const [edits, setEdits] = useState(NO_EDITS);
  const change = (next: Edits) => (next.size === 0 ? onStale() : setEdits(next));
  const review = useAction(async () => change(await copiesOf([...chosen.values()], load.data!)));
  return (
    <Loaded load={load} needs="the permission to read both folders">
      {(comparison) =>
        comparison.differences.total === 0 ? (
          <Empty icon="check-circle" title="The folders are equal">
            Each has {counted(comparison.counts.equal, "key")}.
          </Empty>
        ) : (
          <>
            <div class="row compare-bar">
              <Counts counts={comparison.counts} />
              <span class="grow" />
              {load.isLoading && <span class="spinner muted" />}
              <Pager slice={comparison.differences} />
              {!isReadOnly && (
                <Button
                  kind="primary"
                  icon="arrow-right"
                  disabled={chosen.size === 0}
                  isBusy={review.isBusy}
                  onClick={review.run}
                >
                  Copy {chosen.size > 0 && counted(chosen.size, "change")} to the target…
                </Button>
              )}
            </div>
            <ProblemNotice problem={review.problem} />
            <Differences comparison={comparison} chosen={chosen} onChoose={setChosen} />
            {edits.size > 0 && (
              <Review edits={edits} onChange={change} onClose={() => setEdits(NO_EDITS)} />
            )}
          </>
        )
      }
    </Loaded>
  );
}

function Counts({ counts }: Pick<Comparison, "counts">): VNode {
  return (
    <>
      {Object.entries(KINDS).map(([kind, { tone, title }]) => {
        const count = counts[kind as Difference["kind"]];
        return (
          count > 0 && (
            <Badge key={kind} tone={tone}>
              {formatNumber(count)} {title}
            </Badge>
          )
        );
      })}
      <Badge>{formatNumber(counts.equal)} equal</Badge>
    </>
  );
}

async function copiesOf(chosen: readonly Difference[], comparison: Comparison): Promise<Edits> {
  const bytes = chosen.reduce((sum, { from, to }) => sum + (from?.size ?? 0) + (to?.size ?? 0), 0);
  if (bytes > REVIEW_BYTES_MAX)
    throw new Problem(413, `${formatBytes(bytes)} are too much for one review. Choose fewer keys.`);
  const withRecords = chosen.flatMap((one) => [one, ...(one.records ?? [])]);
  const copies = await Promise.all(withRecords.map((one) => copyOf(one, comparison)));
  return copies.reduce(withEdit, NO_EDITS);
}
