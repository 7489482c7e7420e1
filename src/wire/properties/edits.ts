/** What a change of one key can do to its properties. The prefix is taken to be the key's folder. */
import { isJson } from "../../common/base/index.ts";
import { KEEP_WHOLE } from "./advice.ts";
import { isStructured } from "./from-keys.ts";
import { segmentsOf } from "./names.ts";

/** A key with such an ending holds a whole file. */
const FILE = /\.(?:json|ya?ml|properties|toml)$/;

/** A warning if a JSON list stays one, but its blanks now decide otherwise whether it is text. */
export function blanksWarning(key: string, before: string, after: string): string | undefined {
  const name = segmentsOf(key).at(-1) ?? "";
  if (FILE.test(name) || !isJsonList(before) || !isJsonList(after)) return undefined;
  const isList = isStructured(name, after);
  if (isList === isStructured(name, before)) return undefined;
  const change = isList ? "string becomes a list: restore" : "list becomes a string: remove";
  return `as a property of Spring or Quarkus, this ${change} its spaces, ${KEEP_WHOLE}`;
}

function isJsonList(text: string): boolean {
  return text.trimStart().startsWith("[") && isJson(text);
}
