/** The bugs of the team `shop`. Each goes on when its calls are refused. */
import { setTimeout as sleep } from "node:timers/promises";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { Auth, KV, Lease, Watch } from "../../lib/api.ts";
import { type Client, GrpcError, pathOf } from "../../lib/grpc.ts";
import { KIB, MIB, put, rangeOf } from "./calls.ts";

export interface Team {
  /** A new connection with the team's token. The members take turns by `number`. */
  connect(number: number): Client;
  goesOn(): boolean;
}

export interface Bug {
  readonly name: string;
  /** What `doctor` says before the team's name. */
  readonly finding: string;
  readonly quotaBytes?: number;
  readonly isQuick?: boolean;
  /** Resolves to a summary when the team no longer goes on. */
  run(team: Team): Promise<string>;
}

const usedUp = (resource: string): string => `share of ${resource} is used up for`;

export const BUGS: readonly Bug[] = [
  { name: "leases", finding: usedUp("space"), quotaBytes: 4 * MIB, run: leakLeases },
  { name: "watches", finding: "too short for more watches of", run: leakWatches },
  { name: "connections", finding: usedUp("connections"), isQuick: true, run: leakConnections },
  { name: "churn", finding: usedUp("space"), quotaBytes: 16 * MIB, run: churnKeys },
  { name: "log-ins", finding: "in the name of", isQuick: true, run: stormLogins },
  { name: "lists", finding: usedUp("lists"), run: listEndlessly },
];

const RETRY_MS = 50;
const WATCHES_PER_BATCH = 1000;

/** Repeats `step` in several workers, each with a connection of its own. */
async function repeat(
  team: Team,
  workers: number,
  step: (client: Client, number: number) => Promise<unknown>,
): Promise<string> {
  let [begun, failed] = [0, 0];
  const work = async (client: Client): Promise<void> => {
    while (team.goesOn()) {
      await step(client, begun++).catch((error: unknown) => {
        if (!(error instanceof GrpcError)) throw error;
        failed++;
        return sleep(RETRY_MS);
      });
    }
  };
  await Promise.all(Array.from({ length: workers }, (_, i) => work(team.connect(i))));
  return `${failed} of shop's ${begun} steps failed`;
}

function leakLeases(team: Team): Promise<string> {
  return repeat(team, 60, (client) => client.call(Lease.method.leaseGrant, { TTL: 3600n }));
}

function leakWatches(team: Team): Promise<string> {
  const method = Watch.method.watch;
  return repeat(team, 3, (client, batch) => {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const end = (code: number, text: string): void => reject(new GrpcError("watch", code, text));
    let answers = 0;
    const receive = (bytes: Uint8Array): void => {
      if (++answers < WATCHES_PER_BATCH) return;
      const { canceled, cancelReason } = fromBinary(method.output, bytes);
      if (canceled) end(0, cancelReason);
      else resolve();
    };
    const stream = client.duplex(pathOf(method), receive, { end });
    for (let i = 0; i < WATCHES_PER_BATCH; i++) {
      // Long keys fill the memory sooner.
      const value = { key: Buffer.from(`shop/orders/${batch}/${i}`.padEnd(KIB, "x")) };
      const request = create(method.input, { requestUnion: { case: "createRequest", value } });
      stream.send(toBinary(method.input, request));
    }
    return promise;
  });
}

function leakConnections(team: Team): Promise<string> {
  return repeat(team, 4, () => team.connect(0).call(KV.method.range, rangeOf("shop/")));
}

function churnKeys(team: Team): Promise<string> {
  return repeat(team, 6, async (client, batch) => {
    const success = Array.from({ length: 120 }, (_, i) => {
      const value = { key: Buffer.from(`shop/locks/${batch}/${i}`) };
      return { request: { case: "requestPut", value } } as const;
    });
    await client.call(KV.method.txn, { success });
    await client.call(KV.method.deleteRange, rangeOf(`shop/locks/${batch}/`));
  });
}

/** Each password is new, so each costs a whole bcrypt. */
function stormLogins(team: Team): Promise<string> {
  return repeat(team, 90, (client, number) =>
    client.call(Auth.method.authenticate, { name: "shop", password: `wrong ${number}` }),
  );
}

/** The answers that are asked for at a time are larger than the member's memory. */
async function listEndlessly(team: Team): Promise<string> {
  const writer = team.connect(0);
  for (let i = 0; i < 160; i++) await put(writer, `shop/items/${i}`, 100 * KIB);
  const atOneMember = { ...team, connect: () => team.connect(0) };
  return repeat(atOneMember, 48, (client) => client.call(KV.method.range, rangeOf("shop/")));
}
