import type { ComponentChildren } from "preact";
import { bytesToAnyText } from "../../../common/base/index.ts";

/** Control and format characters, separators of lines, and bytes that are not UTF-8. */
const HIDDEN = /([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/u;
const NAMES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

interface Props {
  readonly value: Uint8Array | string;
  /** Keeps line feeds and tabs, instead of showing them as `\n` and `\t`. */
  readonly isMultiline?: boolean;
  /** For a part of a line: the offset at which the line's trailing blanks begin. */
  readonly blanksFrom?: number;
  /** Longer text is cut, and ends with an ellipsis. */
  readonly charactersMax?: number;
  readonly class?: string;
}

/**
 * Stored bytes or text. What would be invisible, or would reorder its line, is shown as an escape.
 * Blanks at the ends of a single line, or of a folder's name, are marked.
 */
export function Text({
  value,
  isMultiline = false,
  blanksFrom = Infinity,
  charactersMax = 2000,
  class: more = "",
}: Props) {
  const whole =
    typeof value === "string" ? value : bytesToAnyText(value.subarray(0, 4 * charactersMax + 4));
  const isCut = whole.length > charactersMax;
  const text = isCut ? whole.slice(0, charactersMax).replace(/[\ud800-\udbff]$/, "") : whole;
  const inner = isMultiline ? text : text.replace(/\/$/, "");
  const start = isMultiline ? 0 : inner.length - inner.trimStart().length;
  const end = Math.max(start, isMultiline || isCut ? blanksFrom : inner.trimEnd().length);
  return (
    <bdi dir="ltr" class={`${isMultiline ? "text lines" : "text"} ${more}`}>
      <Blanks text={inner.slice(0, start)} />
      {escaped(inner.slice(start, end), isMultiline ? ["\n", "\t"] : [])}
      <Blanks text={inner.slice(end)} />
      {text.slice(inner.length)}
      {isCut && "…"}
    </bdi>
  );
}

/** Marks blanks by style only, so that copying them still gives spaces. */
function Blanks({ text }: { text: string }) {
  return text === "" ? null : <span class="blanks">{escaped(text, [])}</span>;
}

function escaped(text: string, kept: readonly string[]): ComponentChildren {
  return text.split(HIDDEN).map((part, at) => {
    if (at % 2 === 0 || kept.includes(part)) return part;
    return (
      <span key={at} class="escape">
        {escapeOf(part)}
      </span>
    );
  });
}

/**
 * For a line that is shown in several parts: the offset in each part at which the line's trailing
 * blanks begin, to pass to `Text` as `blanksFrom`.
 */
export function trailingBlanksOf(parts: readonly string[]): number[] {
  let left = parts.join("").trimEnd().length;
  return parts.map(({ length }) => Math.max(0, (left -= length) + length));
}

/** The escaped text as a plain string, for a label or a title. */
export function visibleText(value: Uint8Array | string): string {
  const text = typeof value === "string" ? value : bytesToAnyText(value);
  return text
    .split(HIDDEN)
    .map((part, at) => (at % 2 === 0 ? part : escapeOf(part)))
    .join("");
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0)!;
  const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff);
  if (isByte) return NAMES[character] ?? `\\x${(code & 0xff).toString(16).padStart(2, "0")}`;
  return code > 0xffff
    ? `\\U${code.toString(16).padStart(8, "0")}`
    : `\\u${code.toString(16).padStart(4, "0")}`;
}
