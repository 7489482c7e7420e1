/** What the table of a folder and the comparison of two have in common. */
import type { VNode } from "preact";
import { bytesToAnyText, formatBytes } from "../../../../common/base/index.ts";
import { Mask } from "../../parts/secret.tsx";
import { Text } from "../../parts/text.tsx";
import { isBinary } from "../../parts/value-kind.ts";
import "./folder.css";

const CHARACTERS_MAX = 200;

/** A key without its folder. */
export function Name({ bytes }: { bytes: Uint8Array }): VNode {
  if (bytes.length === 0) return <span class="muted">(the folder's own key)</span>;
  return <Text class="mono" value={bytes} charactersMax={CHARACTERS_MAX} />;
}

/** The NUL also catches protobuf that is mostly text, such as the objects of Kubernetes. */
export const prefersHex = (value: Uint8Array): boolean => isBinary(value) || value.includes(0);

interface PreviewProps {
  /** The value, or its start. */
  readonly value: Uint8Array;
  readonly size: number;
  readonly isMasked: boolean;
}

/** A value in one line. */
export function Preview({ value, size, isMasked }: PreviewProps): VNode {
  if (isMasked) return <Mask />;
  if (size === 0) return <i class="muted">empty</i>;
  if (prefersHex(value)) return <i class="muted">binary, {formatBytes(size)}</i>;
  const text = bytesToAnyText(value.subarray(0, 4 * CHARACTERS_MAX));
  // A single line keeps its blanks and its line end, since those are often a mistake.
  const line = text.trimEnd().includes("\n") ? text.replaceAll(/\s+/g, " ").trim() : text;
  return <Text class="mono" value={line} charactersMax={CHARACTERS_MAX} />;
}

const STEPS: Readonly<Record<string, number>> = {
  ArrowUp: -1,
  ArrowDown: 1,
  PageUp: -15,
  PageDown: 15,
  Home: -Infinity,
  End: Infinity,
};

/** A table's handler of key presses: it moves the focus to another row of the same column. */
export function moveInColumn(event: KeyboardEvent): void {
  const step = STEPS[event.key];
  const target = event.target as HTMLElement;
  const cell = target.closest("td");
  if (step === undefined || cell === null || target.closest("[type=text]")) return;
  const column = (event.currentTarget as Element).querySelectorAll(
    `td:nth-child(${cell.cellIndex + 1}):not([colspan])`,
  );
  const at = Math.max(0, Math.min([...column].indexOf(cell) + step, column.length - 1));
  event.preventDefault();
  column[at]!.querySelector<HTMLElement>("a, button, input")?.focus();
}
