/** What a scalar without quotes means in the core schema of YAML 1.2 (section 10.3.2). */

const WORD = /^(?:[Tt]rue|TRUE|[Ff]alse|FALSE)$/;
const OTHER_BASE = /^(?:0x[\dA-Fa-f]{1,256}|0o[0-7]{1,256})$/;
const DECIMAL = /^(?:\+|(-))?(?=\.?\d)(\d*)(?:\.(\d*))?([eE][+-]?\d+)?$/;

/** Whether it spells null. A scalar without any text is left to the caller. */
export function isYamlNull(plain: string): boolean {
  return /^(?:~|[Nn]ull|NULL)$/.test(plain);
}

/** Whether it is a number that JSON lacks, or one that versions of YAML read differently: `010`. */
export function isDoubtful(plain: string): boolean {
  return /^[+-]?(?:0\d+(?:\.\d*)?(?:e[+-]?\d+)?|\d+_[\d_]+|\.inf|\.nan)$/i.test(plain);
}

/** The JSON of a scalar that is not doubtful, with all its digits; undefined if it is a text. */
export function literalOf(plain: string): string | undefined {
  if (isYamlNull(plain)) return "null";
  if (WORD.test(plain)) return plain.toLowerCase();
  if (OTHER_BASE.test(plain)) return `${BigInt(plain)}`;
  const [number, sign = "", whole, fraction, exponent = ""] = DECIMAL.exec(plain) ?? [];
  return number && `${sign}${whole || 0}${fraction ? `.${fraction}` : ""}${exponent}`;
}

/** The JSON of any scalar; undefined if it is a text, or doubtful. */
export function literalOfPlain(plain: string): string | undefined {
  return isDoubtful(plain) ? undefined : literalOf(plain);
}
