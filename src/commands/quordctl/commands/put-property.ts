/** Warns of a put that harms the settings of a Java program. Other puts cost no further request. */
import { anyTextToBytes, bytesToAnyText, quoteText } from "../../../common/base/index.ts";
import { blanksWarning, KEEP_WHOLE, nestedKeyOf } from "../../../wire/properties/index.ts";

/** The value of a key before the put; undefined if it had none, or cannot be read. */
export type ReadEarlier = (key: Uint8Array) => Promise<Uint8Array | undefined>;

export async function propertyWarning(
  earlier: ReadEarlier,
  key: Uint8Array,
  value: Uint8Array,
): Promise<string | undefined> {
  const nested = nestedKeyOf(bytesToAnyText(key));
  if (nested === undefined) return undefined;
  if (await earlier(anyTextToBytes(nested)))
    return (
      `the key ${quoteText(nested)} has this setting too, and no program can read two values ` +
      `for one property: delete one of the keys, ${KEEP_WHOLE}`
    );
  const text = bytesToAnyText(value);
  const before = text.trimStart().startsWith("[") ? await earlier(key) : undefined;
  return before && blanksWarning(bytesToAnyText(key), bytesToAnyText(before), text);
}
