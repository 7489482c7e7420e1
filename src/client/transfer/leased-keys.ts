import { quoteBytes } from "../../common/base/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { StatusError } from "../core/index.ts";

const KEYS_SHOWN_MAX = 10;

/**
 * Throws `StatusError` unless `keys` is empty. They are the keys of an imported file that have a
 * lease in the cluster. Keeping such a lease would delete the setting when the lease ends, and
 * dropping it could make a program's lock or registration permanent.
 */
export function refuseLeasedKeys(keys: readonly Uint8Array[]): void {
  if (keys.length === 0) return;
  const shown = keys.slice(0, KEYS_SHOWN_MAX).map(quoteBytes).join(", ");
  const rest = keys.length > KEYS_SHOWN_MAX ? ` and ${keys.length - KEYS_SHOWN_MAX} more` : "";
  throw new StatusError(
    CODE.invalidArgument,
    `a lease would later delete the imported value of ${shown}${rest}. Take each such key out of ` +
      "the file, or delete the key first, or remove its lease with: quordctl put KEY --ignore-value",
  );
}
