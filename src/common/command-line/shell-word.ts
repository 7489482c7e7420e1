import { anyTextToBytes, quoteForShell } from "../base/index.ts";

/**
 * A word for a command that is shown to the user: a shell reads it as exactly this argument, and it
 * has no control character. Only a text with such characters needs a shell that knows `$'…'`.
 */
export function shellWord(text: string): string {
  if (/^(?!=)[\w@%+:,./=-]+$/.test(text)) return text;
  if (!/[\p{C}\p{Zl}\p{Zp}]/u.test(text)) return quoteForShell(text);
  // Escapes are octal, because they end after three digits. POSIX does not say where `\x0ab` ends.
  const escaped = (byte: number): string => {
    const character = String.fromCharCode(byte);
    return /[\w./-]/.test(character) ? character : `\\${byte.toString(8).padStart(3, "0")}`;
  };
  return `$'${Array.from(anyTextToBytes(text), escaped).join("")}'`;
}
