/** Scenarios of watches, and of the recipes that keep a copy of keys. */
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import {
  CompactedError,
  connect,
  discover,
  register,
  UnavailableError,
  watchCache,
  watchConfig,
} from "../../../src/client/sdk/index.ts";
import { startTestServer } from "../../../src/server/embedded/index.ts";
import { until } from "../../lib/until.ts";
import { BRIEF, collect, FLAGS, insist, LASTING, type Scenario, type Fixture } from "./fixture.ts";

const ANYTHING = { "~standard": { validate: (value: unknown) => ({ value }) } };

/** Changes the keys below `k/` in each act. The copy must follow without a call of `sync`. */
async function* converge(
  { clients: [, writer], fault, random, eventually }: Fixture,
  copy: { readonly isStale: boolean },
  contents: () => unknown,
): ReturnType<Scenario> {
  const agree = () =>
    eventually("the copy has the keys of the cluster", async () => {
      const stored: Record<string, string> = {};
      for await (const { key, text } of writer.range({ prefix: "k/" })) stored[key.slice(2)] = text;
      return !copy.isStale && isDeepStrictEqual(contents(), stored);
    });
  const change = async (act: string): Promise<void> => {
    for (let left = random.below(8); left > 0; left--) {
      const [key, isDelete] = [`k/n${random.below(4)}`, random.oneIn(3)];
      await insist<unknown>(() => (isDelete ? writer.delete(key) : writer.put(key, act)));
    }
    for (const key of ["k/act", `k/${act}`]) await insist(() => writer.put(key, act));
    await agree();
  };
  await change("first");
  yield "backup";
  await change("second");
  yield "fault";
  if (fault.serves === "all") await change("third");
  if (fault.serves === "reads") await insist(() => writer.delete("k/first")).then(agree);
  yield "recovery";
  await agree();
  await change("fourth");
}

/**
 * A full database is away for longer than the TTL. Clients count that in real time, so this needs a
 * short TTL, and a server whose clock nobody pushes. Resolves to whether the instance has stayed
 * without a refused write.
 */
async function staysThroughOutage(): Promise<boolean> {
  await using server = await startTestServer({ flags: FLAGS, port: false });
  await using client = connect({ endpoints: server.endpoints, timeoutMs: Infinity });
  const errors: Error[] = [];
  const instance = await register(client, "api", "a:1", {
    ttl: 2,
    onError: (error) => errors.push(error),
  });
  const isStored = async (): Promise<boolean> => (await client.count("api/a:1")) === 1;
  await server.fillDatabase();
  await server.kill();
  await until(() => !instance.isRegistered);
  await server.restart();
  await until(async () => instance.isRegistered || !(await isStored()));
  // This goes through the log after any write of the registration.
  await insist(() => client.delete("other"));
  return (await isStored()) && errors.every((error) => error instanceof UnavailableError);
}

export const COPY_SCENARIOS: Record<string, Scenario> = {
  async *"a configuration"(fixture) {
    const config = await insist(() => watchConfig(fixture.clients[0], "k/", ANYTHING));
    yield* converge(fixture, config, () => structuredClone(config.value));
  },

  async *"a cache"(fixture) {
    const cache = await insist(() =>
      watchCache(fixture.clients[0].namespace("k/"), { prefix: "" }),
    );
    const pairs = (): string[][] => [...cache].map(({ key, text }) => [key, text]);
    yield* converge(fixture, cache, () => Object.fromEntries(pairs()));
  },

  async *"a service"({ clients: [a, b, c], fault, eventually }) {
    const living = new Set<string>();
    const failures: string[] = [];
    const listed = (): string[] => service.instances.map(({ address }) => address);
    const onChange = (): void => {
      for (const one of living) if (!listed().includes(one)) failures.push(`${one} was dropped`);
    };
    const service = await insist(() => discover(c, "api", { onChange }));
    const shows = (...addresses: string[]) =>
      eventually(`the service has ${addresses.join(" and ")}`, async () => {
        const isStored = (await c.count({ prefix: "api/" })) === addresses.length;
        return isStored && !service.isStale && isDeepStrictEqual(listed(), addresses);
      });
    const onError = (error: Error): void => {
      if (!(error instanceof UnavailableError)) failures.push(error.message);
    };
    const early = await register(a, "api", "early:1", { ...LASTING, onError });
    const gone = await register(b, "api", "gone:1", BRIEF);
    await shows("early:1", "gone:1");
    living.add("early:1");
    yield "backup";
    await gone.close();
    const late = await register(b, "api", "late:1", { ...LASTING, onError });
    const allAreThere = async (): Promise<void> => {
      await shows("early:1", "late:1");
      await eventually(
        "the instances are registered",
        () => early.isRegistered && late.isRegistered,
      );
    };
    await allAreThere();
    if (!fault.restore) living.add("late:1");
    yield "fault";
    if (fault.serves !== "none") await allAreThere();
    yield "recovery";
    await allAreThere();
    assert.deepEqual(failures, []);
    await insist(() => c.delete("api/late:1"));
    await allAreThere();
    await late.close();
    await shows("early:1");
  },

  async *"an instance in a long outage"({ fault, eventually }) {
    yield "backup";
    yield "fault";
    // A process that stalls for a TTL rightly loses its lease, so the attempt is repeated, and only
    // constant failure counts.
    if (fault.serves === "reads") await eventually("the instance stays", staysThroughOutage);
    yield "recovery";
  },

  async *"a watch"({ clients: [a, b], fault, eventually }) {
    const watcher = a.watch("k");
    const { seen, end } = collect(watcher);
    await watcher.ready;
    const write = async (): Promise<void> => {
      const { revision } = await insist(() => b.put("k", ""));
      await eventually("the watch sees a write", () =>
        seen.some((one) => one.revision === revision),
      );
    };
    await write();
    yield "backup";
    await write();
    yield "fault";
    if (fault.serves === "all") await write();
    yield "recovery";
    if (fault.restore === undefined) {
      await write();
      assert.ok(
        seen.every(({ entry }, i) => entry?.version === i + 1),
        "a gap or a repetition",
      );
      return;
    }
    // With the old id and a revision that has caught up, no answer shows the restore to a watch.
    const mayGoOn = !fault.restore.newClusterId && !fault.restore.bumpRevision;
    await eventually(mayGoOn ? "the watch ends or goes on" : "the watch ends", async () => {
      await b.put("k", "later");
      return (
        end.error instanceof CompactedError || (mayGoOn && seen.at(-1)?.entry?.text === "later")
      );
    });
  },
};
