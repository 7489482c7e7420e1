/**
 * An application behind quord's grpc-proxy, while the members are killed and paused in turn, and
 * then all at once. It prints the times, and fails for wrong events and for errors that last.
 *
 *   npm run suite -- proxy [--quick] [--rounds N] [--program quord|etcd]
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { readArguments, runCommand, say } from "../../lib/cluster/command.ts";
import type { Program, ClusterNode } from "../../lib/cluster/node.ts";
import { KV } from "../../lib/api.ts";
import type { GrpcError } from "../../lib/grpc.ts";
import type { Member } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";
import { until } from "../../lib/until.ts";
import { App, bytes, watchersAt, WatchStream } from "./app.ts";

const args = readArguments(["rounds", "program"]);
const program = (args.text("program") ?? "quord") as Program;
const UNAVAILABLE = 14;

/** Writers and readers of one key, which repeat a call after an error. */
class Load {
  calls = 0;
  errors = 0;
  inARowMax = 0;
  readonly problems: string[] = [];
  #isStopped = false;
  readonly #running: Promise<unknown>;

  constructor(app: App) {
    const work = (i: number) => () => (i % 2 === 0 ? app.put("k", "v") : app.get("k"));
    this.#running = Promise.all(Array.from({ length: 8 }, (_, i) => this.#repeat(work(i))));
  }

  async #repeat(work: () => Promise<unknown>): Promise<void> {
    for (let inARow = 0; !this.#isStopped || inARow > 0; await sleep(inARow > 0 ? 100 : 10)) {
      this.calls++;
      const error = await work().then(
        () => undefined,
        (failure: GrpcError) => failure,
      );
      inARow = error === undefined ? 0 : inARow + 1;
      if (error === undefined) continue;
      this.errors++;
      this.inARowMax = Math.max(this.inARowMax, inARow);
      if (inARow > 20) return void this.problems.push(`lasts: ${error.message}`);
      if (error.code !== UNAVAILABLE && !/proposal dropped/.test(error.text))
        this.problems.push(error.message);
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }
}

async function upset(node: ClusterNode, round: number): Promise<void> {
  if (round % 4 === 3) {
    node.pause();
    await sleep(6_000);
    node.resume();
  } else {
    await node.kill();
    await sleep(1_000);
    node.start(program);
  }
  await node.serving();
}

async function loseAll(cluster: Cluster, proxy: Member, app: App): Promise<void> {
  const strict = new WatchStream(app, { hasleader: "true" });
  await strict.create({ key: bytes("k") });
  await Promise.all(cluster.nodes.slice(1).map((node) => node.kill()));
  await until(() => strict.ended === "etcdserver: no leader");
  assert.equal(await app.get("k", { serializable: true }), "v");
  await cluster.nodes[0]!.kill();
  await until(() => proxy.log().includes("no member is reachable"));
  await assert.rejects(app.get("k"), /no member is reachable/);
  for (const node of cluster.nodes) node.start(program);
  await Promise.race(cluster.nodes.map((node) => node.serving()));
  const backAt = performance.now();
  await until(() => app.put("k", "v").catch(() => false));
  say(`a put succeeds ${(performance.now() - backAt).toFixed(0)} ms after the members serve again`);
  await cluster.serving();
}

await runCommand("proxy", async () => {
  const cluster = await Cluster.start({ programs: [program, program, program] });
  const proxy = await startProxy(
    "grpc-proxy",
    cluster.nodes.map(({ endpoint }) => endpoint),
  );
  const app = new App(proxy.endpoint);
  const first = await app.put("k", "v");
  const streams: WatchStream[] = [];
  const load = new Load(app);
  for (let round = 0; round < args.number("rounds", { full: 24, quick: 4 }); round++) {
    streams.push(new WatchStream(app));
    await streams.at(-1)!.create({ key: bytes("k"), startRevision: BigInt(first) });
    await upset(cluster.nodes[round % 3]!, round);
  }
  await load.stop();
  say(`${load.calls} calls, ${load.errors} errors, at most ${load.inARowMax} in a row`);
  await loseAll(cluster, proxy, app);
  const last = Number((await app.call(KV.method.range, { key: bytes("k") })).header!.revision);
  const expected = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  for (const stream of streams) {
    await until(() => stream.ended !== undefined || stream.revisions.includes(last));
    assert.deepEqual(stream.revisions.slice(0, expected.length), expected, stream.ended);
  }
  await until(
    async () => (await Promise.all(cluster.nodes.map(watchersAt))).reduce((a, b) => a + b) === 1,
  );
  say(
    `${streams.length} watchers got ${expected.length} events each, once and in order, and share one watch`,
  );
  return load.problems;
});
