import { useMemo } from "preact/hooks";
import { EMPTY_BYTES } from "../../../common/base/index.ts";
import { formatNumber } from "./bytes.tsx";
import { diffRows, type Row } from "./diff-rows.ts";
import { SecretBlock } from "./secret.tsx";
import { Text, trailingBlanksOf } from "./text.tsx";
import "../styles/diff.css";

interface Props {
  /** The key. If it or a value looks like a secret, the diff is masked. */
  readonly name: Uint8Array;
  /** Undefined if the key is missing on that side. */
  readonly before: Uint8Array | undefined;
  readonly after: Uint8Array | undefined;
  /** If set, the diff gets a header with this title and the numbers of added and removed lines. */
  readonly title?: string;
}

const SIGNS = { same: "", removed: "−", added: "+" };
const LAYOUTS = { text: "", json: "JSON, shown indented", hex: "shown in hex" };

/** How two values differ: by lines, with the changed part of each line marked. */
export function Diff({ name, before = EMPTY_BYTES, after = EMPTY_BYTES, title }: Props) {
  const { rows, layout, added, removed } = useMemo(() => diffRows(before, after), [before, after]);
  const nothing = after.length === 0 ? "The value is empty." : "The value is the same.";
  return (
    <div class={`diff diff-${layout}`}>
      {title !== undefined && (
        <div class="diff-head">
          <h3 class="grow">{title}</h3>
          <span class="muted small">{LAYOUTS[layout]}</span>
          <span class="tone-success toned mono">+{formatNumber(added)}</span>
          <span class="tone-danger toned mono">−{formatNumber(removed)}</span>
        </div>
      )}
      {rows.length === 0 && <div class="diff-gap">{nothing}</div>}
      <SecretBlock name={name} values={[before, after]}>
        {rows.map((row, at) => (
          <DiffRow key={at} row={row} />
        ))}
      </SecretBlock>
    </div>
  );
}

function DiffRow({ row }: { row: Row }) {
  if (row.kind === "gap") return <div class="diff-gap">{row.text}</div>;
  const blanks = trailingBlanksOf(row.parts);
  const [head, changed, tail] = row.parts.map(
    (part, at) =>
      part && (
        <Text value={part} isMultiline blanksFrom={blanks[at]!} charactersMax={part.length} />
      ),
  );
  const Mark = row.kind === "added" ? "ins" : "del";
  return (
    <div class={`diff-row diff-${row.kind}`}>
      <span class="diff-number" aria-hidden="true">
        {row.number}
      </span>
      <span class="diff-sign">{SIGNS[row.kind]}</span>
      <span class="diff-line">
        {head}
        {changed && <Mark>{changed}</Mark>}
        {tail}
        {row.lacksEnd && <span class="escape">no line end</span>}
      </span>
    </div>
  );
}
