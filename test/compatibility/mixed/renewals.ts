/**
 * Renewals through followers while the leader's node goes from quord to etcd and back: the answers
 * are right and in order, and the leader gets batches exactly when it is quord.
 */
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Lease } from "../../lib/api.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { pathOf } from "../../lib/grpc.ts";

const IDS = Array.from({ length: 1500 }, (_, i) => BigInt(1 + (i % 10)));
/** Every fifth lease is never granted. */
const ttlOf = (id: bigint): bigint => (id % 5n === 0n ? 0n : 600n + id);

const requests = { batches: 0, singles: 0 };

/**
 * Starts a proxy for a peer port that counts the requests for renewals. Resolves to the proxy's
 * port.
 */
async function counterBefore(port: number): Promise<number> {
  const server = createServer({ noDelay: true }, (from) => {
    const to = connect({ host: "127.0.0.1", port, noDelay: true });
    from.on("data", (bytes) => {
      if (bytes.includes("POST /quord/leases ")) requests.batches++;
      if (bytes.includes("POST /leases ")) requests.singles++;
    });
    from.on("error", () => to.destroy()).pipe(to);
    to.on("error", () => from.destroy()).pipe(from);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return (server.address() as AddressInfo).port;
}

/** Sends all renewals at once. Resolves to the answers as pairs of id and TTL. */
function renewAt({ client }: ClusterNode): Promise<bigint[][]> {
  const method = Lease.method.leaseKeepAlive;
  const { promise, resolve } = Promise.withResolvers<bigint[][]>();
  const answers: bigint[][] = [];
  const receive = (bytes: Uint8Array): void => {
    const { ID, TTL } = fromBinary(method.output, bytes);
    if (answers.push([ID, TTL]) === IDS.length) stream.cancel();
  };
  const stream = client.duplex(pathOf(method), receive, { end: () => resolve(answers) });
  for (const ID of IDS) stream.send(toBinary(method.input, create(method.input, { ID })));
  return promise;
}

async function problemsAt(follower: ClusterNode, leader: ClusterNode): Promise<string[]> {
  Object.assign(requests, { batches: 0, singles: 0 });
  const answers = await renewAt(follower);
  const { batches, singles } = requests;
  const what = `${follower.program} to ${leader.program}: ${batches} batches, ${singles} singly`;
  say(what);
  const isBatched = follower.program === "quord" && leader.program === "quord";
  const isWayRight = isBatched ? singles === 0 : singles === IDS.length && batches <= 1;
  const expected = IDS.map((id) => [id, ttlOf(id)]);
  if (!isDeepStrictEqual(answers, expected)) return [`${what}: wrong answers`];
  return isWayRight ? [] : [what];
}

export async function renewals(): Promise<string[]> {
  const cluster = await Cluster.start({
    programs: ["quord", "quord", "etcd"],
    node: (number) => (number === 0 ? { advertisedPeerPort: counterBefore } : {}),
  });
  const [leader, ...followers] = cluster.nodes as [ClusterNode, ...ClusterNode[]];
  for (const ID of new Set(IDS.filter(ttlOf))) {
    await leader.client.call(Lease.method.leaseGrant, { ID, TTL: ttlOf(ID) });
  }
  const problems: string[] = [];
  for (const program of ["quord", "etcd", "quord"] as const) {
    if (leader.program !== program) {
      await leader.stop();
      leader.start(program);
      await leader.serving();
    }
    await cluster.lead(leader);
    for (const follower of followers) problems.push(...(await problemsAt(follower, leader)));
  }
  await cluster.stop();
  return problems;
}
