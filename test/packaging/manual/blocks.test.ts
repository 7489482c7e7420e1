import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../lib/binaries.ts";
import { OPEN, Sandbox } from "./shell.ts";

interface Block {
  readonly page: string;
  readonly heading: string;
  readonly code: string;
}

const PAGES = globSync(["*.md", "{deploy,docs,examples}/**/*.md", "test/**/README.md"], {
  cwd: ROOT,
  exclude: ["**/node_modules"],
});

/** The pages whose blocks are the steps of a recovery, or of another change of members' files. */
const PROCEDURES =
  /^docs\/guides\/(backups|bitnami|cluster|cluster-by-hand|damage|kubernetes|members-file|moving|production|recovery|two-sites|upgrading)\.md$/;
/** In these sections, a block has commands that do not depend on each other. */
const INDEPENDENT = new Set(["Commands in a pod"]);

/** Each `sh` block, and each command of a `console` block, whose other lines are output. */
function blocksOf(page: string): Block[] {
  const text = readFileSync(join(ROOT, page), "utf8");
  const parts = /^#+ ([^\n]*)|^( *)```(\w*)\n(.*?)^ *```/gms;
  const blocks: Block[] = [];
  let heading = "";
  for (const [, title, indent, language = "", indented = ""] of text.matchAll(parts)) {
    heading = title ?? heading;
    const code = indented.replaceAll(new RegExp(`^${indent}`, "gm"), "");
    if (/^(sh|bash|shell)$/.test(language)) blocks.push({ page, heading, code });
    if (language !== "console") continue;
    for (const [typed] of code.matchAll(/(?<=^\$ )(.*<<'EOF'\n[^]*?^EOF|.*)\n/gm))
      blocks.push({ page, heading, code: typed });
  }
  return blocks;
}

const sandbox = new Sandbox();

/** Says how a pasted block differs from a script; empty if it does not. */
async function pasteFaults(code: string): Promise<string[]> {
  const [script, pasted] = [await sandbox.run(code, "script"), await sandbox.run(code, "pasted")];
  // Programs in the background and in pipelines log in any order.
  const faults = [
    ...script.filter((call) => !pasted.includes(call)).map((call) => `only in a script: ${call}`),
    ...pasted.filter((call) => !script.includes(call)).map((call) => `only if pasted: ${call}`),
  ];
  // Only these words lead to commands that a run without failures has not reached.
  const hasBranch = /\|\||\b(if|trap)\b/.test(code);
  const staysOpen =
    pasted.includes(OPEN) &&
    (!hasBranch || (await sandbox.run(code, "pasted", "all")).includes(OPEN));
  return staysOpen ? faults : [...faults, "it closes the shell"];
}

/**
 * Lets each step fail in turn, and names those after which another step still runs. `doctor` may
 * still run, because it explains the failure.
 */
async function ignoredFailures(code: string): Promise<string[]> {
  const stepsOf = async (failing?: string): Promise<string[]> =>
    (await sandbox.run(code, "pasted", failing)).filter(
      (call) => call.startsWith("step ") && call !== OPEN && !call.endsWith("quordctl\\ doctor"),
    );
  const faults: string[] = [];
  for (const step of (await stepsOf()).slice(0, -1)) {
    if ((await stepsOf(step)).at(-1) !== step) faults.push(`it goes on after the failed ${step}`);
  }
  return faults;
}

async function faultsOf(blocks: readonly Block[], check: typeof pasteFaults): Promise<string[]> {
  const faults: string[] = [];
  for (const { page, heading, code } of blocks)
    for (const fault of await check(code)) faults.push(`${page}, "${heading}": ${fault}`);
  return faults;
}

const BLOCKS = PAGES.flatMap(blocksOf);

test("the checks notice each way in which a block can go wrong", async () => {
  for (const code of [
    'sed "/^m1=/!d" members\n',
    "cat > file <<EOF\n\tindented\nEOF\n",
    "quordctl doctor || exit 1\n",
    "set -e\nquordctl doctor\n",
    "ssh m1 true\nquordctl doctor\n",
    "kubectl exec -it pod -- sh\nquordctl doctor\n",
    "quordctl rollback a --to 1\nquordctl doctor\n",
    "read name\nquordctl doctor\n",
  ])
    assert.notDeepEqual(await pasteFaults(code), [], code);
  assert.deepEqual(await pasteFaults("ssh m1 true &&\n  sed '/^m1=/!d' members\n"), []);
  assert.equal((await ignoredFailures("stop\nmove && restore || start\n")).length, 2);
});

test("every block does the same in an interactive bash as in a script", async () => {
  assert.ok(BLOCKS.some(({ code }) => code.includes("quordutl takeover /var/lib")));
  const distinct = new Map(BLOCKS.map((block) => [block.code, block]));
  assert.deepEqual(await faultsOf([...distinct.values()], pasteFaults), []);
});

test("a failed step of a procedure stops the rest of its block", async () => {
  const steps = BLOCKS.filter(
    ({ page, heading }) =>
      (PROCEDURES.test(page) || heading === "Replacing a CA") && !INDEPENDENT.has(heading),
  );
  assert.ok(
    steps.some(({ heading }) => heading === "Restoring a backup when all members are lost"),
  );
  assert.deepEqual(await faultsOf(steps, ignoredFailures), []);
});
