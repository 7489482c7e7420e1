import { bytesToAnyText } from "../../../common/base/index.ts";

/** Control and format characters, separators of lines, and bytes that are not UTF-8. */
const HIDDEN = /([\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}])/u;
const NAMES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

interface Props {
  readonly value: Uint8Array | string;
  /** Keeps line feeds and tabs, instead of showing them as `\n` and `\t`. */
  readonly isMultiline?: boolean;
  /** What is longer ends with an ellipsis. */
  readonly charactersMax?: number;
  readonly class?: string;
}

/** Stored bytes or text. What would be invisible, or would reorder its line, is shown as an escape. */
export function Text({
  value,
  isMultiline = false,
  charactersMax = 2000,
  class: more = "",
}: Props) {
  const whole =
    typeof value === "string" ? value : bytesToAnyText(value.subarray(0, 4 * charactersMax + 4));
  const isCut = whole.length > charactersMax;
  const text = isCut ? whole.slice(0, charactersMax).replace(/[\ud800-\udbff]$/, "") : whole;
  return (
    <bdi dir="ltr" class={`${isMultiline ? "text lines" : "text"} ${more}`}>
      {text.split(HIDDEN).map((part, at) => {
        if (at % 2 === 0 || (isMultiline && (part === "\n" || part === "\t"))) return part;
        return (
          <span key={at} class="escape">
            {escapeOf(part)}
          </span>
        );
      })}
      {isCut && "…"}
    </bdi>
  );
}

/** The same as a string, for a label or a title. */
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
