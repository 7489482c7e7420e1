/** Guesses which values a page or a message should not show unasked. */
import { bytesToAnyText } from "../any-text.ts";

/** Words that also count at the end of a longer word, as in `PGPASSWORD`. */
const ENDING =
  /(?:password|passwd|passphrase|secret|token|credential|(?:api|access|private|secret)key)s?$/;
const WORD = /^(?:pass|pwd?|creds|psk|dsn|keystore|kubeconfig|p12|pfx|pem)$/;
/** Words for password, key and token. They count anywhere, since Chinese has no spaces. */
const CHINESE = ["密码", "口令", "密钥", "秘钥", "私钥", "令牌"];
/** An import turns the nested field `tls.key` of a file into such a path. */
const NESTED_KEY = /(?:api|tls|ssl|ssh|jwt|private|signing|encryption)\/key$/i;

/**
 * Whether the name of a key suggests that its value is a secret. Any word after the last slash
 * counts, but only the last word of a folder: `secrets/` holds secrets, and `token-service/` need
 * not.
 */
export function looksSecret(name: Uint8Array | string): boolean {
  const text = typeof name === "string" ? name : bytesToAnyText(name);
  const parts = text.split("/").map((part) => wordsOf(part).map(isSecretWord));
  return parts.at(-1)!.includes(true) || parts.some((part) => part.at(-1)) || NESTED_KEY.test(text);
}

function wordsOf(part: string): string[] {
  const spaced = part.replaceAll(/(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, " ");
  return spaced.toLowerCase().match(/p12|\p{L}+/gu) ?? [];
}

function isSecretWord(word: string, at: number): boolean {
  // In a store of keys, the word "key" alone says nothing. `STRIPE_KEY` and `tls.key` do.
  if (word === "key" || word === "keys") return at > 0;
  return ENDING.test(word) || WORD.test(word) || CHINESE.some((part) => word.includes(part));
}

const PASSWORD_IN_URL = /:\/\/[^\s/:"]*:[^\s/@"]+@/;
/** A field whose value is empty or an object, as in a schema, holds no password. */
const PASSWORD_FIELD = /passw(?:or)?d["']? *[:=] *["']?[^\s"'{]/i;

/** Whether a text has a URL with a password, or a field of that name, and so should be masked. */
export function holdsPassword(text: string): boolean {
  return PASSWORD_IN_URL.test(text) || PASSWORD_FIELD.test(text);
}
