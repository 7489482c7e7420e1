/**
 * SmallRye Config, with which Quarkus reads its settings, must get the same values through quord as
 * from the files. Where it does not, a command must have refused, and where it does, none may.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { runCtl } from "../../../../src/commands/quordctl/testkit.ts";
import { ctlProgram } from "../../../lib/binaries.ts";
import { say } from "../../../lib/cluster/command.ts";
import { freshFile } from "../../../lib/daemon.ts";
import { run, startMember } from "../../../lib/processes.ts";
import { findProgram } from "../../../lib/system-programs.ts";
import { runJava } from "../java.ts";

const PROFILES = ["prod", "staging", "dev", "eu-west", "prod,dev", "dev,prod", "other"];

interface Sample {
  /** A file for each prefix, of which later ones win. One with `=` is `.properties`. */
  readonly files: readonly string[];
  /** By default, `run --for quarkus`. */
  readonly way?: "export";
  /** The names that Quarkus reads differently. */
  readonly differing?: string;
}

interface Reading {
  /** An item for `Compare.java`. */
  readonly comparison: object;
  /** Whether `run` or `export` has refused the keys. */
  readonly isRefused: boolean;
}

const SAMPLES: readonly Sample[] = [
  { files: ["%prod.pool.size=10\n%dev.pool.min=1", "pool.size=50"] },
  { files: ["pool.size=50", "%prod.pool.size=10"] },
  { files: ["%prod.a=1", "a=2\n%prod.a=3", "%staging.a=4"] },
  { files: ["%prod,staging.a=1", "a=2"] },
  { files: ["%prod.a=1", "%prod,staging.a=2"] },
  { files: ["%prod,staging.a=1", "%prod.a=2"] },
  { files: ["a=0\n%prod,staging.a=1\n%eu-west,dev.a=2"] },
  { files: ["%prod,staging.a=1\n%prod.a=2\n%dev.b=3\n%dev,prod.b=4"] },
  { files: ['db: {url: a}\n"%prod,staging": {db: {url: b, hosts: [c, d]}}'] },
  { files: ['"%prod": {db: {url: a}}', "db: {url: b}"] },
  { files: ["%prod.hosts[0]=a\n%prod.hosts[1]=b", "hosts=c"] },
  { files: ["%prod.hosts=a,b", "hosts[0]=c"] },
  { files: ["hosts[0]=a", "%prod.hosts[0]=c"] },
  { files: ["hosts[0]=a\nhosts[1]=b", "%prod.hosts=c"], differing: "hosts" },
  { files: ["maxSize=1\nmax-size=2"] },
  { files: ['quarkus: {log: {category: {"org.shop": {level: DEBUG}}, ~: on-file}}'] },
  { files: ['quarkus.rest-client."org.shop.Stock".url=http://stock.test'] },
  {
    files: ['quarkus.log.category."org.shop.Cart".level=DEBUG'],
    differing: "quarkus.log.category",
  },
  { files: ['shop.rates."EUR"=1'], differing: "shop.rates" },
  { files: ['%prod,staging.a=1\nhosts[0]=b\nlog."org.Cart".level=c'], way: "export" },
  { files: ["quarkus: {http: {port: 80}, hosts: [a, b]}"], way: "export" },
  { files: ["stock/mp-rest/url=a"], way: "export" },
  { files: ["a.B/pay/Retry/delay=1"], way: "export" },
  { files: ["stock/mp-rest/providers/a.B/priority=1"], way: "export" },
  { files: ["Retry/delay=1"], way: "export", differing: "Retry/delay" },
  { files: ['quarkus: {a: {"b.c": 1}}'], way: "export", differing: 'quarkus.a."b.c"' },
  { files: ["quarkus: {a: {~: 1, b: 2}}"], way: "export", differing: "quarkus.a quarkus.a.b" },
];

export async function checkQuarkusFiles(): Promise<void> {
  if (findProgram("mvn") === undefined) return console.log("skipped: mvn not found");
  const member = await startMember("quord");
  const readings: Reading[] = [];
  try {
    for (const [at, sample] of SAMPLES.entries())
      readings.push(await store(member.endpoint, sample, `sample-${at}`));
  } finally {
    await member.stop();
  }
  const output = await runJava(join(import.meta.dirname, "pom.xml"), [
    join(import.meta.dirname, "Compare.java"),
    freshFile("comparisons.json", JSON.stringify(readings.map(({ comparison }) => comparison))),
  ]);
  const lines = output.split("\n");
  assert.deepEqual(
    SAMPLES.map(({ files }, at) => [files, lines[at], readings[at]!.isRefused]),
    SAMPLES.map(({ files, differing = "" }) => [files, differing, differing !== ""]),
  );
  say(`compared ${SAMPLES.length} samples in ${PROFILES.length} profiles`);
}

async function store(
  endpoint: string,
  { files: texts, way }: Sample,
  name: string,
): Promise<Reading> {
  const access = [`--endpoints=${endpoint}`, "--command-timeout=1m", "--dial-timeout=1m"];
  const files = texts.map((text) =>
    freshFile(`application.${text.includes("=") ? "properties" : "yaml"}`, text),
  );
  const prefixes = files.map((_, at) => `${name}/${at}/`);
  for (const [at, file] of files.entries()) {
    const { status, err } = await runCtl([...access, "import", file, `--prefix=${prefixes[at]}`]);
    assert.equal(status, 0, err);
  }
  const common = { files, profiles: PROFILES };
  if (way === "export") {
    const { status, out } = await runCtl([
      ...access,
      "export",
      prefixes[0]!,
      "--format=properties",
    ]);
    // A refusal prints nothing, so each name of its sample then differs.
    const exported = freshFile("export.properties", String(out));
    return { comparison: { ...common, exported }, isRefused: status === 3 };
  }
  const program = [process.execPath, "-p", "JSON.stringify(process.env)"];
  const line = [...access, "run", "--for=quarkus", `--env=${prefixes}`];
  const start = (...flags: string[]) =>
    run(ctlProgram("quord"), [...line, ...flags, "--", ...program]);
  const first = await start();
  const isRefused = first.code === 3;
  const { code, stdout, stderr } = isRefused ? await start("--force") : first;
  assert.equal(code, 0, stderr);
  const all = Object.entries(JSON.parse(stdout) as Record<string, string>);
  const variables = Object.fromEntries(all.filter(([one, value]) => process.env[one] !== value));
  return { comparison: { ...common, variables }, isRefused };
}
