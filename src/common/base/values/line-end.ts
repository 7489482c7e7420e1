/** Control characters other than tab, and what stands for a byte that is not UTF-8. */
const NOT_IN_LINE = /(?!\t)[\p{Cc}\p{Surrogate}]/u;

/**
 * A value as a setting: one line of text loses its LF or CRLF, which editors and `echo` add. So the
 * file `prod\n` is equal to "prod". Several lines stay whole, and so does a binary value, such as a
 * keystore that ends in 0x0a. `value` is as `bytesToAnyText` gives it.
 */
export function withoutLineEnd(value: string): string {
  if (!value.endsWith("\n")) return value;
  const line = value.slice(0, value.endsWith("\r\n") ? -2 : -1);
  return NOT_IN_LINE.test(line) ? value : line;
}
