import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { isJsonNumber, parseExactJson, textToBytes } from "../../common/base/index.ts";
import { compile, type KeySchema } from "./key-schema.ts";

export { compile, type KeySchema };

/** Takes a schema, or its JSON. */
export function compiled(source: unknown): KeySchema {
  const schema = compile(
    parseExactJson(typeof source === "string" ? source : JSON.stringify(source)),
  );
  assert.ok(!Array.isArray(schema), String(schema));
  return schema;
}

/** Empty if the key fits. */
export function problemOf(schema: KeySchema, name: string, text: string): string {
  return schema.problemOf(textToBytes(name), textToBytes(text)) ?? "";
}

/** Every key from which `watchConfig` could make a part of the value. */
export function* keysOf(value: unknown, name = ""): Generator<[string, string]> {
  yield [name, JSON.stringify(value)];
  if (typeof value !== "object" || value === null || Array.isArray(value) || isJsonNumber(value))
    return;
  for (const [segment, child] of Object.entries(value)) {
    if (segment !== "" && !segment.includes("/")) yield* keysOf(child, `${name}/${segment}`);
  }
}

interface Group {
  readonly description: string;
  readonly schema: object | boolean;
  readonly tests: readonly { description: string; data: unknown; valid: boolean }[];
}

interface SuiteResult {
  right: number;
  /** Values such as 1 that pass because they are also a text, which the schema wants. */
  asText: number;
  refused: number;
  readonly refusedKeywords: string[];
  readonly wrong: string[];
}

/** Runs one draft's folder of the JSON Schema Test Suite. Its older drafts need `$schema`. */
export function runOfficialSuite(folder: string, $schema?: string): SuiteResult {
  const result: SuiteResult = { right: 0, asText: 0, refused: 0, refusedKeywords: [], wrong: [] };
  for (const file of globSync("*.json", { cwd: folder })) {
    for (const group of parseExactJson(readFileSync(join(folder, file), "utf8")) as Group[])
      runGroup(group, $schema === undefined ? {} : { $schema }, result);
  }
  return { ...result, refusedKeywords: [...new Set(result.refusedKeywords)] };
}

function runGroup(group: Group, head: object, result: SuiteResult): void {
  const schema = compile(
    typeof group.schema === "object" ? { ...head, ...group.schema } : group.schema,
  );
  if (Array.isArray(schema)) {
    result.refusedKeywords.push(/keyword "(.+?)"/.exec(schema[0]!)?.[1] ?? schema[0]!);
    result.refused += group.tests.length;
    return;
  }
  // Inside an array, a value has only its reading as JSON.
  const asItem =
    !JSON.stringify(group.schema).includes("$ref") && compiled({ ...head, items: group.schema });
  const fits = (name: string, text: string): boolean => problemOf(schema, name, text) === "";
  for (const { description, data, valid } of group.tests) {
    const json = JSON.stringify(data);
    const title = `${group.description}: ${description}`;
    if (asItem && (problemOf(asItem, "", `[${json}]`) === "") !== valid) result.wrong.push(title);
    else if (valid ? [...keysOf(data)].every((key) => fits(...key)) : !fits("", json))
      result.right++;
    else if (!valid && typeof data !== "string" && fits("", JSON.stringify(json))) result.asText++;
    else result.wrong.push(title);
  }
}
