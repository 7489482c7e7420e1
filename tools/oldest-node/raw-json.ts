/**
 * A `JSON` with `rawJSON`, which Node.js 20 lacks. It takes the place of the global in the bundles
 * of the programs and the test server. `quord/client` does without it, because it would hand out
 * objects that the `JSON.stringify` of its user does not know.
 */
import { parseWithSources } from "./stand-ins.ts";

type Replacer = (this: unknown, key: string, value: unknown) => unknown;

const native = globalThis.JSON;

/** Holds the place of a raw text. It is random and never printed, so no data can contain it. */
let placeholder: string | undefined;

class Raw {
  readonly rawJSON: string;

  constructor(text: string) {
    native.parse(text);
    this.rawJSON = text;
  }
}

function stringify(value: unknown, replacer?: Replacer | null, space?: string | number): string {
  const texts: string[] = [];
  const hold: Replacer = function (key, given) {
    const chosen = replacer ? replacer.call(this, key, given) : given;
    if (!(chosen instanceof Raw)) return chosen;
    texts.push(chosen.rawJSON);
    return (placeholder ??= process.getBuiltinModule("node:crypto").randomUUID());
  };
  const json = native.stringify(value, hold, space);
  let next = 0;
  return texts.length === 0 ? json : json.replaceAll(`"${placeholder}"`, () => texts[next++]!);
}

export const jsonWithRaw = {
  parse: parseWithSources,
  stringify,
  rawJSON: (text: string): object => new Raw(text),
  isRawJSON: (value: unknown): boolean => value instanceof Raw,
};

export const JSON = "rawJSON" in native ? native : jsonWithRaw;
