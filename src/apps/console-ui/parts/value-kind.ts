import { bytesToAnyText } from "../../../common/base/index.ts";

const SAMPLE_BYTES = 4096;
/**
 * The share of `ODD` characters above which a value counts as binary. Text in Latin-1, or with
 * terminal escapes, stays below it.
 */
const ODD_SHARE_MAX = 0.3;
/** Control characters other than white space, and bytes that are not UTF-8. */
const ODD = /(?![\t\n\r])[\p{Cc}\p{Surrogate}]/gu;

/** Whether a hex dump tells a person more about these bytes than a text does. */
export function isBinary(value: Uint8Array): boolean {
  const sample = bytesToAnyText(value.subarray(0, SAMPLE_BYTES));
  return (sample.match(ODD)?.length ?? 0) > sample.length * ODD_SHARE_MAX;
}
