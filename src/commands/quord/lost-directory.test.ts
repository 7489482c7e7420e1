import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ROOT } from "../../../test/lib/binaries.ts";
import { ClusterNode } from "../../../test/lib/cluster/node.ts";
import { run } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";

const REFUSED_START = /already been bootstrapped.*member replace.*\n--- quord ended: 1\n$/;
const REFUSED_PEER = /refused a peer.*two data directories.*founded twice.*member replace/;

async function threeNodes(t: TestContext): Promise<[ClusterNode, ClusterNode, ClusterNode]> {
  const make = (name: string) => ClusterNode.make({ name, flags: [] });
  const nodes: [ClusterNode, ClusterNode, ClusterNode] = [
    await make("a"),
    await make("b"),
    await make("c"),
  ];
  t.after(async () => {
    await kill(...nodes);
    for (const node of nodes) node.close();
  });
  return nodes;
}

const birthOf = (nodes: readonly ClusterNode[], state: "new" | "existing" = "new") => ({
  initialCluster: nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(),
  state,
});

const kill = (...nodes: ClusterNode[]) => Promise.all(nodes.map((node) => node.kill()));
const fileOf = ({ dir }: ClusterNode): string => join(dir, "member", "wal", "directory-ids");

const rememberedBy = (node: ClusterNode): number =>
  existsSync(fileOf(node)) ? readFileSync(fileOf(node), "utf8").split("=").length - 1 : 0;

/** Starts some of the founders, and resolves when they serve and have stored each other. */
async function found(all: readonly ClusterNode[], some = all): Promise<void> {
  for (const node of some) node.start("quord", birthOf(all));
  for (const node of some) await node.serving();
  await until(() => some.every((node) => rememberedBy(node) === some.length));
}

async function assertRefused(node: ClusterNode): Promise<void> {
  await until(() => !node.isRunning);
  assert.match(node.log, REFUSED_START);
}

test("an empty directory does not take an id that has served, and the real one returns", async (t) => {
  const nodes = await threeNodes(t);
  const [a, b, c] = nodes;
  await found(nodes);
  await kill(c);
  const real = c.dir;
  for (const state of ["new", "existing"] as const) {
    c.dir = `${real}-${state}`;
    c.start("quord", birthOf(nodes, state));
    await assertRefused(c);
  }
  // Nobody answers at the start. The member that knows this one starts later.
  await kill(a, b);
  c.start("quord", birthOf(nodes));
  await until(() => existsSync(fileOf(c)));
  a.start("quord");
  await assertRefused(c);
  c.start("quord");
  await assertRefused(c);
  c.dir = real;
  c.start("quord");
  await c.serving();
});

test("members of two foundings refuse each other, also those that have never met", async (t) => {
  const nodes = await threeNodes(t);
  const [a, b, c] = nodes;
  await found(nodes, [a, b]);
  await kill(a, b);
  b.forget();
  await found(nodes, [b, c]);
  await kill(b);
  a.start("quord");
  await until(() => REFUSED_PEER.test(a.log) && REFUSED_PEER.test(c.log));
  b.start("quord");
  await until(() => REFUSED_PEER.test(b.log));
  await Promise.all([b.serving(), c.serving()]);
  assert.equal(a.isRunning, true);
  assert.equal(await a.status(), undefined);

  const doctor = [`--endpoints=${b.endpoint}`, "doctor", "-w", "json"];
  assert.match(
    (await run(join(ROOT, "bin/quordctl"), doctor)).stdout,
    /another origin.*lose all.*quordutl takeover/,
  );
  // This is the way out that keeps the old data.
  await kill(a, b, c);
  assert.equal((await run(join(ROOT, "bin/quordutl"), ["takeover", a.dir])).code, 0);
  a.start("quord");
  await a.serving();
});

test("directories without a readable file are let in, and are guarded from then on", async (t) => {
  const nodes = await threeNodes(t);
  const [a, b, c] = nodes;
  await found(nodes);
  await kill(a, b, c);
  // etcd and earlier versions of quord write no such file.
  for (const node of [a, b]) renameSync(fileOf(node), join(node.dir, "elsewhere"));
  writeFileSync(fileOf(c), "\0\0\0");
  await found(nodes);
  assert.match(c.log, /failed to read the ids of data directories.*directory-ids/);
  await kill(a, b, c);
  c.forget();
  c.start("quord");
  await until(() => existsSync(fileOf(c)));
  a.start("quord");
  await assertRefused(c);
});
