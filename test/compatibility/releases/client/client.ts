/**
 * Programs that use `quord/client` and `quord/testing`, under Node.js, Bun and Deno. They are
 * JavaScript, because they stand for programs that nobody adapts to today's types.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { serveDns } from "../../../lib/dns.ts";
import { Pki } from "../../../lib/pki.ts";
import { Fixture } from "../fixture.ts";
import { type Accepted, onEachBuild, type Part, type Results } from "../part.ts";
import { type Build, type ByRelease, inputsFor } from "../releases.ts";
import { installPrograms } from "./install.ts";
import { runtimeProgram } from "../../../lib/clients/runtimes.ts";

const PROGRAMS: ByRelease<string> = {
  "349ef9c": ["keys.mjs", "recipes.mjs", "endpoints.mjs", "test-server.mjs", "exports.cjs"],
  "41e0e260": ["history.mjs", "directory.mjs", "test-faults.mjs", "files.mjs"],
  "645cba7c": ["policies.mjs", "own-address.mjs"],
  "7d46c9a0": ["previews.mjs"],
  e2c763be: ["parse.mjs"],
};

/** The permissions that docs/guides/client.md names. */
const DENO_PERMISSIONS = "--allow-net --allow-env --allow-read";
/** Programs with steps that need further permissions. */
const BEYOND_PERMISSIONS = new Set(["files.mjs", "own-address.mjs"]);

const RUNTIMES = {
  node: (): string => process.execPath,
  bun: (): string => `DO_NOT_TRACK=1 ${runtimeProgram("bun")} --no-install`,
  deno: (): string =>
    `NO_COLOR=1 DENO_NO_UPDATE_CHECK=1 DENO_AUDIT_PERMISSIONS=audit ${runtimeProgram("deno")} run ${DENO_PERMISSIONS}`,
} as const;

type Runtime = keyof typeof RUNTIMES;

const ACCEPTED: readonly Accepted[] = [
  {
    until: "349ef9c",
    name: /a field beside prefix$/,
    after: /TypeError/,
    reason: "The field was ignored, so the call covered other keys than the program had named.",
  },
  {
    until: "349ef9c",
    name: /an integer of 20 digits$/,
    after: /^"12345678901234567890"$/,
    reason: "The number had lost its last digits.",
  },
  {
    until: "349ef9c",
    name: /services \.2 \.0$/,
    before: /Term/,
    after: /^"api\/127\.0\.0\.7:80=\{.*Addr.*Metadata.*zone/,
    reason:
      "The field Term made consumers poll leases, and drop living instances in a full database.",
  },
];

interface Setup {
  readonly runtime: Runtime;
  readonly library: Build;
  readonly server: Build;
}

const under = (runtime: Runtime): Part => ({
  name: runtime,
  since: "349ef9c",
  accepted: ACCEPTED,
  run: onEachBuild((build) => observe({ runtime, library: build, server: build })),
});

export const CLIENT_PARTS: readonly Part[] = [
  under("node"),
  under("bun"),
  under("deno"),
  {
    // The cluster is upgraded, and the program keeps its library.
    name: "old-library",
    since: "349ef9c",
    accepted: [],
    run: async ({ before, after }) => ({
      before: await observe({ runtime: "node", library: before, server: before }),
      after: await observe({ runtime: "node", library: before, server: after }),
    }),
  },
];

async function observe(setup: Setup): Promise<Results> {
  await using fixture = new Fixture(setup.server);
  installPrograms(setup.library, fixture.dir);
  await serveOnAllTransports(fixture);
  const dns = await serveDns({ "A member.quord.test": ["127.0.0.1"] }, "127.0.0.1");
  try {
    for (const program of inputsFor(setup.library, PROGRAMS))
      await runProgram(fixture, setup, program);
  } finally {
    dns.close();
  }
  return fixture.results;
}

async function serveOnAllTransports(fixture: Fixture): Promise<void> {
  const pki = new Pki();
  pki.issue("member", { hosts: "DNS:localhost,DNS:member.quord.test,IP:127.0.0.1" });
  pki.issue("app");
  cpSync(pki.folder, join(fixture.dir, "certs"), { recursive: true });
  const urls = "http://127.0.0.1:2379,http://[::1]:2379,https://127.0.0.1:2479,unix://member:0";
  const flags = [`--listen-client-urls='${urls}'`, "--advertise-client-urls=http://localhost:2379"];
  await fixture.serve(["quord", ...flags, ...pki.serverFlags("member")].join(" "));
}

/**
 * Records the steps that have worked. A release may fail under Bun or Deno, which is no promise.
 * Any other failure rejects, so a bug is noticed even if the last release has it, too.
 */
async function runProgram(
  fixture: Fixture,
  { runtime, library }: Setup,
  program: string,
): Promise<void> {
  const { code, stdout, stderr } = await fixture.attempt(`${RUNTIMES[runtime]()} ${program}`);
  for (const [, step, json] of stdout.matchAll(/^([^\t\n]+)\t(.*)$/gm))
    fixture.results.add(`${program}: ${step}`, json!);
  if (runtime !== "node" && library.name !== "today") return;
  const where = `${program} with the library of ${library.name}`;
  assert.equal(code, 0, `${where} has the status ${code}\n${stderr}`);
  if (runtime === "deno" && BEYOND_PERMISSIONS.has(program)) return;
  assert.ok(stderr === "", `${where}\n${stderr}`);
  if (runtime === "deno")
    assert.deepEqual(systemAccesses(fixture.dir), [], `${where} needs --allow-sys`);
}

/** At a terminal, Deno prompts for `--allow-sys` even if the program would catch the refusal. */
function systemAccesses(dir: string): string[] {
  return readFileSync(join(dir, "audit"), "utf8")
    .split("\n")
    .filter((line) => line.includes('"permission":"sys"'));
}
