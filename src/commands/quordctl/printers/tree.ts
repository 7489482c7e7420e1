import { isUtf8 } from "node:buffer";
import {
  bytesToText,
  equalBytes,
  formatBytes,
  quoteBytes,
  readableKey,
  readableText,
} from "../../../common/base/index.ts";

const SLASH = 0x2f;
/** A longer value is shown only by its size. */
const VALUE_BYTES_MAX = 60;

interface Row {
  /** 0 for the root. */
  readonly level: number;
  text: string;
  /** Whether it is the last row of its folder so far. */
  isLast: boolean;
  /** The number of keys in this folder that are too deep to have a row. */
  hidden: number;
}

/** Draws keys as a tree. It keeps a line for each key that it shows, and no values. */
export class KeyTree {
  readonly #depth: number;
  readonly #rows: Row[];
  /** The rows that lead from the root to the last key, each with its segment of that key. */
  readonly #path: { readonly segment: Uint8Array; readonly row: Row }[] = [];

  /** Folders at the level `depth` show only the number of their keys. */
  constructor(root: string, depth: number) {
    this.#depth = depth;
    this.#rows = [{ level: 0, text: root, isLast: true, hidden: 0 }];
  }

  /** `name` is a key without the root's prefix. Names must come in byte order. */
  add(name: Uint8Array, value: Uint8Array | undefined): void {
    let [row, at] = [this.#rows[0]!, 0];
    while (at < name.length && row.level < this.#depth) {
      const end = name.indexOf(SLASH, at) + 1 || name.length;
      row = this.#childOf(row, name.subarray(at, end));
      at = end;
    }
    if (at < name.length) row.hidden++;
    else if (value !== undefined) row.text += valueText(value);
  }

  *lines(): Generator<string, void> {
    const indents = [""];
    for (const { level, text, isLast, hidden } of this.#rows) {
      const count = hidden === 0 ? "" : `  (${keyCount(hidden)})`;
      if (level === 0) yield text;
      else {
        yield indents[level - 1] + (isLast ? "└── " : "├── ") + text + count;
        indents[level] = indents[level - 1] + (isLast ? "    " : "│   ");
      }
    }
  }

  #childOf({ level }: Row, segment: Uint8Array): Row {
    const previous = this.#path[level];
    if (previous !== undefined && equalBytes(previous.segment, segment)) return previous.row;
    if (previous !== undefined) previous.row.isLast = false;
    const row = { level: level + 1, text: readableKey(segment), isLast: true, hidden: 0 };
    this.#rows.push(row);
    this.#path.splice(level, Infinity, { segment, row });
    return row;
  }
}

export const keyCount = (count: number): string => `${count} ${count === 1 ? "key" : "keys"}`;

function valueText(value: Uint8Array): string {
  if (value.length > VALUE_BYTES_MAX) return `  (${formatBytes(value.length)})`;
  const isText = value.length > 0 && isUtf8(value);
  return ` = ${isText ? readableText(bytesToText(value)) : quoteBytes(value)}`;
}
