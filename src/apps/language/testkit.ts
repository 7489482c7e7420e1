import * as fc from "fast-check";
import type { Instance } from "../../client/directory/index.ts";
import { textPairOf } from "../../client/recipes/index.ts";
import { Template } from "./template.ts";

/** Values that mean something to a shell, to YAML, to JSON, to nginx or to a page. */
const TRICKY_TEXTS: readonly string[] = [
  ["", " ", "1.10", "007", "no", "null", "~", "*", "-n", "München", "😀", "__proto__"],
  ["'", '"', "\\", "\\'", '\\"', "\\n", "a\\", "'; echo x; '", "$(echo x)", "`echo x`", "$HOME"],
  ["a: b", "- a", "# a", "&a", "*a", "!!binary a", "{a}", "[a]", "\n---\na", "%YAML", "|"],
  ['"; return 500; #', "a; } server {", "</script>", "a\r\nb: c", "\t", "\n", "\0", "\x1b[2J"],
  ["\x7f", "\x85", "\xa0", "\u2028", "\u2029", "\ufeff", "\ufffe", "\uffff"],
  ["x7<Kq2", "it's", '$a"#', "a\nB=c", "<!--", " a = b ", "!a", "\\u0041", "jdbc:x://h?a=1&b=2"],
].flat();

/** Those values, random texts, and random mixtures of signs that formats give a meaning. */
export async function sampleTexts(): Promise<string[]> {
  const signs = fc.string({ unit: fc.constantFrom(..." \t\n'\"`\\$#=:;!<>&/{}-anu0") });
  const random = await fc.sample(fc.oneof(signs, fc.string({ unit: "binary" })), { numRuns: 600 });
  return [...TRICKY_TEXTS, ...random];
}

/** The texts that a filter does not refuse. */
export function accepted(write: (text: string) => string, texts: readonly string[]): string[] {
  return texts.filter((text) => {
    try {
      return write(text) !== undefined;
    } catch {
      return false;
    }
  });
}

export function instance(address: string, more: Partial<Instance> = {}): Instance {
  const usual = { service: "api", tags: [], metadata: {}, health: "passing", reason: "" } as const;
  return { ...usual, address, ...more };
}

type Values = Readonly<Record<string, string | Uint8Array>>;

/** The file that a template makes of these keys and of these instances of `api`. */
export async function renderBytes(
  source: string | Uint8Array,
  values: Values = {},
  api: readonly Instance[] = [],
  { target = "" } = {},
): Promise<Buffer> {
  const pairs = Object.entries(values).map(([name, value]) =>
    textPairOf({ key: Buffer.from(`shöp/${name}`), value: Buffer.from(value) }),
  );
  const given = { prefix: "shöp/", services: ["api"], target };
  const snapshot = {
    keys: [{ prefix: "shöp/", folder: "", pairs }],
    services: new Map([["api", api]]),
    local: {},
  };
  return Buffer.from(await new Template("t", Buffer.from(source), given).render(snapshot));
}

/** The result of `renderBytes` as text. */
export async function render(...all: Parameters<typeof renderBytes>): Promise<string> {
  return (await renderBytes(...all)).toString();
}
