/**
 * Spring must bind the same values through quord as from a file: by `spring.config.import` with
 * TLS and a user, from `export`, and under `run`.
 */
import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { readFileSync } from "node:fs";
import { basename, extname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { runCtl } from "../../../../src/commands/quordctl/testkit.ts";
import { say } from "../../../lib/cluster/command.ts";
import { freshFile } from "../../../lib/daemon.ts";
import { findProgram } from "../../../lib/system-programs.ts";
import { SecureCluster } from "../secure-cluster.ts";
import { bind, filesIn, profilesIn, type Variables } from "./bind.ts";
import { keyStoreOptions } from "./guide.ts";

const PASSWORD = "spring-secret";
const SAMPLES = join(import.meta.dirname, "samples");
const WAYS = ["spring.config.import", "export", "run"];

/** The values by their names, or the reason for which Spring has refused them. */
type Bound = Readonly<Record<string, unknown>> | string;

interface Reading {
  readonly file: string;
  readonly profile: string;
  /** The environment of a program that reads the file itself. */
  readonly direct: Variables;
  /** An environment for each of `WAYS`; none if quord refuses the file or finds no keys in it. */
  readonly throughQuord: readonly Variables[];
  /** What `import` has printed on standard error. */
  readonly said: string;
}

/** Checks the samples, and all YAML and `.properties` files below `folder`. */
export async function checkSpringFiles(folder?: string): Promise<void> {
  if (findProgram("mvn") === undefined) return console.log("skipped: mvn not found");
  const files = [...filesIn(SAMPLES), ...(folder === undefined ? [] : filesIn(folder))];
  await using cluster = await SecureCluster.start(1);
  await cluster.apply({
    roles: { shop: { read: ["files/"] } },
    users: { shop: { roles: ["shop"], passwordFile: freshFile("password", PASSWORD) } },
  });
  const readings: Reading[] = [];
  for (const file of files) {
    for (const profile of profilesIn(readFileSync(file, "latin1")))
      readings.push(await store(cluster, { file, profile, prefix: `files/${readings.length}/` }));
  }
  const environments = readings.flatMap((one) => [one.direct].concat(one.throughQuord));
  // The certificate names no user, so only the password lets Spring read.
  const results = await bind(environments, await keyStoreOptions(cluster, "nobody"));
  judge(readings, results.map(parseBound));
}

async function store(
  cluster: SecureCluster,
  { file, profile, prefix }: { file: string; profile: string; prefix: string },
): Promise<Reading> {
  const endpoint = cluster.endpoints[0]!;
  const access = [`--certs=${cluster.certs}`, `--endpoints=${endpoint}`, "--command-timeout=1m"];
  const ctl = (...args: string[]) => runCtl([...access, "--dial-timeout=1m", ...args]);
  const active = profile === "default" ? {} : { SPRING_PROFILES_ACTIVE: profile };
  const direct = { SPRING_CONFIG_IMPORT: `file:${copyOf(file)}`, ...active };
  // Spring judges each file, also one that import would refuse as doubtful.
  const flags = [`--prefix=${prefix}`, `--profile=${profile}`, "--force"];
  if (extname(file) === ".properties" && !isUtf8(readFileSync(file)))
    flags.push("--encoding=latin1");
  const { err: said } = await ctl("import", file, ...flags);
  const exported = String((await ctl("export", prefix, "--format=properties")).out);
  if (exported === "") return { file, profile, direct, said, throughQuord: [] };
  const url = `${endpoint.replace("//", `//shop:${PASSWORD}@`)}/v1/keys/${prefix}.properties`;
  const line = `run --dial-timeout=1m --for=spring --env=${prefix} printenv SPRING_APPLICATION_JSON`;
  const throughQuord = [
    { SPRING_CONFIG_IMPORT: url, ...active },
    { SPRING_CONFIG_IMPORT: `file:${freshFile("export.properties", exported)}` },
    { SPRING_APPLICATION_JSON: await cluster.ctl(...line.split(" ")) },
  ];
  return { file, profile, direct, said, throughQuord };
}

/**
 * A copy of a file, away from the files of its profiles. Spring would read a `.properties` file in
 * UTF-8 as Latin-1, so that gets escapes.
 */
function copyOf(file: string): string {
  const bytes = readFileSync(file);
  const text = bytes.toString(isUtf8(bytes) ? "utf8" : "latin1");
  if (extname(file) !== ".properties") return freshFile("own.yaml", text);
  const escape = (one: string): string => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return freshFile("own.properties", text.replaceAll(/[\u0080-\uffff]/g, escape));
}

/** From YAML, Spring gets `1.10` as a number, so decimals are compared as numbers. */
function parseBound(line: string): Bound {
  return JSON.parse(line, (_, value) =>
    typeof value === "string" && /^-?\d+\.\d+(?:E-?\d+)?$/.test(value) ? Number(value) : value,
  );
}

/** `results` has an item for each environment of `readings`, in their order. */
function judge(readings: readonly Reading[], results: Bound[]): void {
  const problems: string[] = [];
  const compared = new Set<string>();
  let values = 0;
  for (const { file, profile, throughQuord, said } of readings) {
    const title = `${basename(file)} with the profile ${profile}`;
    const direct = results.shift()!;
    const others = results.splice(0, throughQuord.length);
    if (typeof direct === "string") {
      assert.ok(!file.startsWith(SAMPLES), `${title}: ${direct}`);
      say(`${title} is left out, since Spring refuses it: ${direct.split("\n")[0]}`);
      continue;
    }
    const expected = expectedOf(direct, profile);
    if (Object.keys(expected).length === 0 && others.length === 0) continue;
    if (others.length === 0) problems.push(`${title}: quord has no properties: ${said}`);
    for (const [at, bound] of others.entries())
      problems.push(...differences(expected, bound).map((one) => `${title}, ${WAYS[at]}: ${one}`));
    compared.add(file);
    values += Object.keys(expected).length;
  }
  say(`compared ${values} values and lists of ${compared.size} files, in ${WAYS.length} ways`);
  assert.ok(problems.length === 0, problems.join("\n"));
}

/** quord stores no conditions, and stores the chosen profile in place of the file's own. */
function expectedOf(direct: Exclude<Bound, string>, profile: string): Record<string, unknown> {
  const expected = Object.fromEntries(
    Object.entries(direct).filter(([name]) => !name.startsWith("spring.config.activate.")),
  );
  if (profile !== "default" && "spring.profiles.active" in expected)
    expected["spring.profiles.active"] = profile;
  return expected;
}

function differences(expected: Readonly<Record<string, unknown>>, bound: Bound): string[] {
  if (typeof bound === "string") return [bound];
  return Object.keys({ ...expected, ...bound })
    .filter((name) => !isDeepStrictEqual(expected[name], bound[name]))
    .map(
      (name) => `${name} is ${JSON.stringify(bound[name])}, not ${JSON.stringify(expected[name])}`,
    );
}
