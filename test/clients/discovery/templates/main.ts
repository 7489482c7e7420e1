/**
 * `npm run suite -- templates [--quick]`: runs examples/nginx as its README says, with real nginx,
 * on quord and on etcd, and fills the disk before its last step. Also runs the guide to
 * configuration, and has real readers read back quoted values. Without `--quick` the example's
 * server dies, too, and the tests of this folder run against etcd.
 */
import assert from "node:assert/strict";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { skipsIn } from "../../../../tools/suites/skips.ts";
import { type Kind, peer, ROOT } from "../../../lib/binaries.ts";
import { runCommand, say, skip } from "../../../lib/cluster/command.ts";
import { freshDir, run } from "../../../lib/processes.ts";
import { needProgram } from "../../../lib/system-programs.ts";
import {
  type Block,
  blocksOf,
  hasNamespaces,
  quoted,
  runBlocks,
} from "../../../packaging/package/readme.ts";
import { checkReaders } from "./readers.ts";

const NGINX = needProgram("nginx");
const ETCD = peer("etcd");
needProgram("python3");
needProgram("curl");
if (!(await hasNamespaces())) skip("needs ip and namespaces");

const sh = (code: string): Block => ({ language: "sh", code });
const prints = (code: string): Block => ({ language: "text", code });

const isQuick = process.argv.includes("--quick");

/** Further commands that run in the same shell as those of the README. */
const IS_WHOLE = "grep 'server 127' run/nginx.conf; grep night run/nginx.conf";
const OUTAGE: readonly Block[] = [
  sh("kill -9 $server"),
  prints("cannot read the keys"),
  sh(`${IS_WHOLE}; curl -fsS localhost:8080; quord --log-level error & server=$!`),
  prints("the file is up to date"),
];
const FULL_DISK: readonly Block[] = [
  sh("! cat /dev/zero > run/filler; quordctl put shop/motto Full"),
  prints("no space left on device"),
  sh(`${IS_WHOLE}; rm run/filler`),
  sh("until curl -si localhost:8080 | grep Full; do sleep 0.2; done"),
  sh('test -z "$(find run -name "*quord-new*")"'),
];

await runCommand("templates", async () => {
  const kinds: Kind[] = ETCD === undefined ? ["quord"] : ["quord", "etcd"];
  await Promise.all([...kinds.map(runExample), runGuide(), checkReaders()]);
  if (ETCD === undefined) say("skipped on etcd: run `npm run interop`");
  else if (!isQuick) await runTestsOnEtcd();
  return [];
});

async function runExample(kind: Kind): Promise<void> {
  const folder = freshDir();
  for (const name of ["agent.yaml", "nginx.conf.liquid", "service.py"]) {
    cpSync(join(ROOT, "examples/nginx", name), join(folder, name));
  }
  const blocks = blocksOf(join(ROOT, "examples/nginx/README.md"));
  const smallDisk = sh("mkdir run; mount -t tmpfs -o size=1m none run");
  const faults = isQuick ? FULL_DISK : [...OUTAGE, ...FULL_DISK];
  await runBlocks(folder, [programsOf(kind), smallDisk, ...blocks.toSpliced(-1, 0, ...faults)]);
  say(`examples/nginx works on ${kind}, also on a full disk${isQuick ? "" : " and in an outage"}`);
}

async function runGuide(): Promise<void> {
  const blocks = blocksOf(join(ROOT, "docs/guides/configuration.md"));
  await runBlocks(freshDir(), [programsOf("quord"), ...blocks]);
  say("the commands of docs/guides/configuration.md work");
}

/** The namespace has only the user root, so nginx must not try to become another. */
function programsOf(kind: Kind): Block {
  const folder = freshDir();
  const add = (name: string, script: string): void =>
    writeFileSync(join(folder, name), `#!/bin/sh\n${script} "$@"\n`, { mode: 0o755 });
  add("nginx", `exec unshare --map-user=1000 --map-group=1000 ${quoted(NGINX)}`);
  if (kind === "etcd") {
    const agent = `exec ${quoted(join(ROOT, "bin/quord"))} "$@"`;
    add("quord", `[ "$1" = agent ] && ${agent}\nexec ${quoted(ETCD!)}`);
  }
  return sh(`PATH=${quoted(`${folder}:${ROOT}/bin`)}:$PATH`);
}

async function runTestsOnEtcd(): Promise<void> {
  process.env["QUORD_CLIENT_PROGRAM"] = "etcd";
  const args = ["--test", join(import.meta.dirname, "templates.test.ts")];
  const { code, stdout } = await run(process.execPath, args, { timeoutMs: 300_000 });
  assert.equal(code, 0, stdout);
  const report = Buffer.from(stdout, "latin1").toString();
  for (const line of skipsIn(report)) say(`skipped: etcd: ${line}`);
  say("the tests pass on etcd");
}
