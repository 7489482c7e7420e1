import { bytesToHex } from "../../../common/base/index.ts";
import type { Page } from "../../../common/command-line/index.ts";
import type { api } from "../../../wire/proto/index.ts";

export interface KeyValueStyle {
  readonly hex: boolean;
  readonly valueOnly?: boolean;
}

/** A key and its value, on a line each. */
export function keyValueLines(page: Page, kv: api.KeyValue, style: KeyValueStyle): void {
  const show = (bytes: Uint8Array) => (style.hex ? escapeHex(bytes) : bytes);
  if (style.valueOnly !== true) page.line(show(kv.key));
  page.line(show(kv.value));
}

/** `\x61\x62`, which `printf` in a shell turns into bytes. */
function escapeHex(bytes: Uint8Array): string {
  return bytesToHex(bytes).replace(/../g, "\\x$&");
}
