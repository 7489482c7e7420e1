/** The random comparison through grpc-proxies. */
import { startProxy } from "../../../lib/proxy.ts";
import { statusStep } from "./admin.ts";
import * as kv from "./kv.ts";
import { allKeys, leaseStep } from "./leases.ts";
import type { Scenario } from "../scenarios.ts";
import type { Maker } from "../server.ts";
import type { Session, Step } from "../session.ts";
import type { Proxied } from "../world.ts";

const SETTLE_EVERY = 2_000;

const COMMON: readonly (readonly [number, Step])[] = [
  [300, ({ world, draw }) => kv.put(world, draw)],
  [90, ({ world, draw }) => kv.deleteRange(world, draw)],
  [160, ({ world, draw }) => kv.txn(world, draw)],
  [30, ({ world, draw }) => kv.ranges(world, draw)],
  [2, ({ world, draw, settle }) => settle().then(() => kv.compact(world, draw))],
  [12, ({ world, draw }) => kv.hashKv(world, draw)],
  [60, ({ world, draw }) => leaseStep(world, draw)],
  [16, ({ draw, watches }) => watches.step(draw)],
];

/** etcd's proxy lacks these, or answers them unlike a member. */
const AS_A_MEMBER: readonly (readonly [number, Step])[] = [
  [25, ({ world, draw }) => kv.rangeStream(world, draw)],
  [12, ({ draw, keepAlives }) => keepAlives.step(draw)],
  [40, ({ world, draw }) => kv.oddEncoding(world, draw)],
  [8, ({ world, draw }) => statusStep(world, draw)],
  [90, ({ draw, kube, settle }) => kube.step(draw, settle)],
];

/** quord's proxy against etcd's proxy, or against etcd without one. It sends half of the requests. */
export function proxyScenario(proxied: Proxied, flags: readonly string[] = []): Scenario {
  const steps = proxied === "both" ? COMMON : [...COMMON, ...AS_A_MEMBER];
  const run = async (session: Session, requests: number): Promise<void> => {
    const { world, draw } = session;
    world.proxied = proxied;
    while (world.requests < requests / 2) {
      const settleAt = world.requests + SETTLE_EVERY;
      while (world.requests < settleAt) await draw.weighted(steps)(session);
      await session.settle();
      await allKeys(world);
    }
  };
  return {
    flags: [],
    isLong: false,
    isForOne: true,
    run,
    wrap: (make) => behindProxy(make, proxied, flags),
  };
}

function behindProxy(make: Maker, proxied: Proxied, flags: readonly string[]): Maker {
  return async (kind, memberFlags) => {
    const server = await make(kind, memberFlags);
    if (kind === "etcd" && proxied !== "both") return server;
    const options = { kind, flags: ["--advertise-client-url=", ...flags] };
    const proxy = await startProxy("grpc-proxy", [server.endpoint], options);
    return {
      endpoint: proxy.endpoint,
      start: () => server.start(),
      stop: () => server.stop(),
      close: () => proxy.stop().then(() => server.close()),
      alive: () => server.alive() && proxy.alive(),
      log: () => server.log() + proxy.log().slice(-3_000),
    };
  };
}
