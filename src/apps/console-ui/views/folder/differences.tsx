/** The table of the keys in which two folders differ. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import {
  bytesToAnyText,
  bytesToKey,
  concatBytes,
  executableFileOf,
  fileOfRecord,
  looksSecret,
} from "../../../../common/base/index.ts";
import type { Comparison, Difference, RowJson } from "../../../console/api/folder/folder-types.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { Diff } from "../../parts/diff.tsx";
import { useSecrecy } from "../../parts/secret.tsx";
import { Loaded } from "../../parts/states.tsx";
import { visibleText } from "../../parts/text.tsx";
import { Problem, useLoad } from "../../shell/api.ts";
import { href, keyOf, valueOf } from "../../shell/bytes.ts";
import { useSession } from "../../shell/session.ts";
import { moveInColumn, Name, Preview } from "./cells.tsx";
import type { KeyEdit } from "./edits.ts";
import { versionOf } from "./requests.ts";

export const KINDS = {
  changed: { tone: "accent", title: "different" },
  added: { tone: "success", title: "only in source" },
  deleted: { tone: "danger", title: "only in target" },
} as const;

/** The chosen differences of all pages, by `idOf`. */
export type Chosen = ReadonlyMap<string, Difference>;

const idOf = ({ name }: Difference): string => bytesToKey(keyOf(name));

/** A key with a lease belongs to a running program, and a copy of it would never expire. */
const hasLease = ({ from, to }: Difference): boolean => (from?.lease ?? to?.lease) !== undefined;

/** The edit that makes the target's key equal to the source's. */
export async function copyOf(difference: Difference, comparison: Comparison): Promise<KeyEdit> {
  const [{ value }, base] = await Promise.all([
    versionOf(difference.from),
    versionOf(difference.to),
  ]);
  const { source, key } = keysOf(difference, comparison);
  // A long value is read again. If its key is gone by now, the copy must not become a deletion.
  if (difference.from && value === undefined)
    throw new Problem(409, `${visibleText(source)} was deleted meanwhile. Compare again.`);
  return { key, base, value, source };
}

function keysOf(
  { name }: Difference,
  { from, to }: Comparison,
): Record<"source" | "key", Uint8Array> {
  return { source: concatBytes([from, name].map(keyOf)), key: concatBytes([to, name].map(keyOf)) };
}

interface Props {
  readonly comparison: Comparison;
  readonly chosen: Chosen;
  readonly onChoose: (chosen: Chosen) => void;
}

export function Differences(props: Props): VNode {
  const { from, to, differences } = props.comparison;
  // A deletion must be chosen key by key.
  const copyable = differences.items.filter((one) => one.kind !== "deleted" && !hasLease(one));
  return (
    <div class="table sheet compare">
      <table aria-label="Differences" onKeyDown={moveInColumn}>
        <thead>
          <tr>
            <th scope="col" class="sheet-name">
              <label>
                <Choice {...props} items={copyable} label="Choose the source's keys on this page" />
                Key
              </label>
            </th>
            {[from, to].map(keyOf).map((prefix, at) => (
              <th key={at} scope="col" class="truncate">
                <a href={href("/keys", { prefix })}>
                  <Name bytes={prefix} />
                </a>
              </th>
            ))}
            <th scope="col" class="sheet-end">
              <span class="unseen">Difference</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {differences.items.map((one) => (
            <Row key={idOf(one)} {...props} difference={one} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

type ChoiceProps = Props & { readonly items: readonly Difference[]; readonly label: string };

function Choice({ items, label, chosen, onChoose }: ChoiceProps): VNode | null {
  if (useSession().isReadOnly) return null;
  const isChosen = items.length > 0 && items.every((item) => chosen.has(idOf(item)));
  const toggle = () => {
    const next = new Map(chosen);
    for (const item of items) {
      if (isChosen) next.delete(idOf(item));
      else next.set(idOf(item), item);
    }
    onChoose(next);
  };
  return (
    <input
      type="checkbox"
      aria-label={label}
      disabled={items.length === 0}
      checked={isChosen}
      onChange={toggle}
    />
  );
}

type RowProps = Props & { readonly difference: Difference };

function Row(props: RowProps): VNode {
  const { difference, comparison } = props;
  const { kind, from, to } = difference;
  const name = keyOf(difference.name);
  const { source, key } = keysOf(difference, comparison);
  const maskedAs = looksSecret(source) ? source : key;
  const { isMasked, toggle } = useSecrecy(maskedAs, [from && valueOf(from), to && valueOf(to)]);
  const [isOpen, setOpen] = useState(false);
  const label = visibleText(key);
  const isBit = executableFileOf(bytesToAnyText(name)) !== undefined;
  const side = (row: RowJson | undefined) => (
    <td class="truncate">
      {isBit ? (
        <i class="muted">{row ? "executable" : "not executable"}</i>
      ) : row ? (
        <Preview value={valueOf(row)} size={row.size} isMasked={isMasked} />
      ) : (
        <i class="muted">missing</i>
      )}
    </td>
  );
  return (
    <>
      <tr>
        <td title={visibleText(name)}>
          <label class="key-name">
            <Choice
              {...props}
              items={hasLease(difference) ? [] : [difference]}
              label={`${from ? "Copy to" : "Delete"} ${label}`}
            />
            <Name bytes={isBit ? fileOfRecord(name)! : name} />
          </label>
        </td>
        {side(from)}
        {side(to)}
        <td>
          <div class="sheet-cell">
            {toggle}
            {hasLease(difference) && <Badge icon="timer">lease</Badge>}
            <Badge tone={KINDS[kind].tone}>{KINDS[kind].title}</Badge>
            <Button
              kind="quiet"
              isSmall
              icon={isOpen ? "chevron-down" : "chevron-right"}
              label={`Diff of ${label}`}
              aria-expanded={isOpen}
              onClick={() => setOpen(!isOpen)}
            />
          </div>
        </td>
      </tr>
      {isOpen && <DiffRow {...props} name={maskedAs} />}
    </>
  );
}

function DiffRow({ difference, comparison, name }: RowProps & { name: Uint8Array }): VNode {
  const load = useLoad(() => copyOf(difference, comparison), [difference]);
  return (
    <tr>
      <td colSpan={4} class="compare-diff">
        <Loaded load={load}>
          {({ base, value }) => (
            <Diff
              name={name}
              title="What a copy changes in the target"
              before={base.value}
              after={value}
            />
          )}
        </Loaded>
      </td>
    </tr>
  );
}
