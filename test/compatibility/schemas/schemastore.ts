/**
 * `node test/compatibility/schemas/schemastore.ts FOLDER [GLOB]`: makes a policy of each schema in
 * a checkout of github.com/SchemaStore/schemastore that refers to no other file. A valid sample
 * must pass whole and key by key, and an invalid one must be refused whole. Fails unless that holds
 * for four in five schemas. GLOB chooses schemas by name, such as `a*`.
 */
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parse as parseToml } from "smol-toml";
import { parse as parseYaml } from "yaml";
import { parseExactJson, textToBytes } from "../../../src/common/base/index.ts";
import { compile, type KeySchema, keysOf, problemOf } from "../../../src/server/schemas/testkit.ts";
import { encodePolicy, readPolicy, readStoredPolicy } from "../../../src/wire/policy/index.ts";

const [folder = ".", names = "*"] = process.argv.slice(2);
const counts = { right: 0, refused: 0, wrong: 0, referToOtherFiles: 0, samples: 0 };

for (const file of globSync(join(folder, "src/schemas/json", `${names}.json`)).sort()) {
  const [name, text] = [basename(file, ".json"), readFileSync(file, "utf8")];
  if (/"\$ref": "[^#]/.test(text)) {
    counts.referToOtherFiles++;
    continue;
  }
  const schema = asPolicy(parseExactJson(text));
  const [cause] = Array.isArray(schema) ? schema : [...mistakesOf(schema, name)];
  const verdict = Array.isArray(schema) ? "refused" : cause === undefined ? "right" : "wrong";
  counts[verdict]++;
  if (cause !== undefined) console.log(`${verdict} ${name}: ${cause}`);
}
const all = counts.right + counts.refused + counts.wrong;
console.log(all === 0 ? `there are no schemas in ${folder}` : JSON.stringify(counts));
if (all === 0 || counts.right < 0.8 * all) process.exitCode = 1;

/** Takes the steps of `policy set`, so that the limits of a policy's size apply. */
function asPolicy(schema: unknown): KeySchema | string[] {
  const written = readPolicy({ prefix: "", schema });
  const stored = readStoredPolicy(textToBytes(encodePolicy(written.policy!)));
  const problems = [...written.problems, ...stored.problems];
  return problems.length > 0 ? problems : compile(stored.policy!.schema);
}

function* mistakesOf(schema: KeySchema, name: string): Generator<string> {
  for (const [file, sample] of samplesIn("test", name)) {
    for (const [key, text] of keysOf(sample)) {
      const problem = problemOf(schema, key, text);
      if (problem !== "") yield `${file}${key} is refused: ${problem}`;
    }
  }
  for (const [file, sample] of samplesIn("negative_test", name))
    if (problemOf(schema, "", JSON.stringify(sample)) === "") yield `${file} passes`;
}

function* samplesIn(kind: string, name: string): Generator<[file: string, sample: unknown]> {
  const cwd = join(folder, "src", kind, name);
  for (const file of globSync("{,.}*.{json,yaml,yml,toml}", { cwd })) {
    counts.samples++;
    yield [file, parseExactJson(jsonOf(file, readFileSync(join(cwd, file), "utf8")))];
  }
}

function jsonOf(file: string, text: string): string {
  if (file.endsWith(".json")) return text;
  return JSON.stringify(
    file.endsWith(".toml") ? parseToml(text) : parseYaml(text, { logLevel: "error" }),
  );
}
