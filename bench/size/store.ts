/** A member with a large directory, and for some steps a second one. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, cluster, kv, maintenance } from "../../src/client/core/index.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { answers } from "../../test/lib/probe.ts";
import {
  dropDir,
  freePort,
  freshDir,
  type Member,
  type Ports,
  spawnMember,
} from "../../test/lib/processes.ts";
import { eventually, until } from "../../test/lib/until.ts";
import { clientOf } from "../lib/in-turn.ts";
import { Wire } from "../lib/wire.ts";
import { ALL_OBJECTS, putObjects } from "./objects.ts";

/** This limit only turns a hang into a failure. */
export const STEP_MS_MAX = 30 * 60_000;
const FLAGS = [`--quota-backend-bytes=${64 * 2 ** 30}`];

const freePorts = async (): Promise<Ports> => ({
  client: await freePort(),
  peer: await freePort(),
});
const peerUrl = ({ peer }: Ports): string => `http://127.0.0.1:${peer}`;

export class Store {
  readonly kind: Kind;
  readonly count: number;
  /** The folder that has the data directory, and for a while its copies. */
  readonly folder: string;
  readonly dataDir: string;
  readonly #ports: Ports;
  readonly endpoint: string;
  readonly client: Client;
  member!: Member;
  second: { readonly member: Member; readonly id: bigint; readonly dir: string } | undefined;

  private constructor(kind: Kind, count: number, folder: string, ports: Ports) {
    this.kind = kind;
    this.count = count;
    this.folder = folder;
    this.dataDir = join(folder, "data");
    this.#ports = ports;
    this.endpoint = `127.0.0.1:${ports.client}`;
    this.client = clientOf(this);
  }

  /** Starts a member, and fills it with `count` objects. */
  static async open(kind: Kind, count: number, folder: string): Promise<Store> {
    const store = new Store(kind, count, folder, await freePorts());
    await store.start();
    await store.put(numbersBelow(count));
    return store;
  }

  get peerUrl(): string {
    return peerUrl(this.#ports);
  }

  /** Resolves at the first answer to a linearizable read. */
  async start(): Promise<void> {
    const options = { dir: this.dataDir, ports: this.#ports, flags: FLAGS };
    this.member = await spawnMember(this.kind, options);
    await answering(this.member);
  }

  async put(indexes: Iterator<number>): Promise<void> {
    const wire = await Wire.connect(this.endpoint);
    await putObjects(wire, indexes);
    wire.close();
  }

  status() {
    return this.client.call(maintenance.status, {});
  }

  async revision(): Promise<number> {
    return Number((await this.status()).header!.revision);
  }

  async checkCount(): Promise<void> {
    const { count } = await this.client.call(kv.range, { ...ALL_OBJECTS, countOnly: true });
    if (count !== this.count) throw new Error(`the store has ${count} of ${this.count} objects`);
  }

  /** Adds an empty learner, and promotes it when it has caught up. */
  async addSecond(): Promise<void> {
    const [ports, dir] = [await freePorts(), freshDir(this.folder)];
    const request = { peerURLs: [peerUrl(ports)], isLearner: true };
    const id = (await eventually(() => this.client.call(cluster.memberAdd, request))).member!.ID;
    const members = `--initial-cluster=m=${this.peerUrl},second=${peerUrl(ports)}`;
    const flags = [...FLAGS, members, "--initial-cluster-state=existing"];
    const options = { name: "second", dir: join(dir, "data"), ports, flags };
    const member = await spawnMember(this.kind, options);
    this.second = { member, id, dir };
    // The learner also needs the writes that came during its snapshot. As the second of two voters
    // it would hold up all puts until it has them.
    const hasAll = async () => (await this.revision()) <= (await revisionOf(member));
    await until(hasAll, STEP_MS_MAX);
    await eventually(() => this.client.call(cluster.memberPromote, { ID: id }));
    await answering(member);
  }

  async removeSecond(): Promise<void> {
    if (this.second === undefined) return;
    const { member, id, dir } = this.second;
    await eventually(() => this.client.call(cluster.memberRemove, { ID: id }));
    await member.kill();
    dropDir(dir);
    this.second = undefined;
    // The removed member may have been the leader.
    await answering(this.member);
  }

  async close(): Promise<void> {
    await this.removeSecond();
    this.client.close();
    await this.member.kill();
  }
}

function* numbersBelow(count: number): Generator<number> {
  for (let number = 0; number < count; number++) yield number;
}

function checkAlive(member: Member): void {
  if (!member.alive()) throw new Error(`${member.kind} has ended\n${member.log()}`);
}

async function answering(member: Member): Promise<void> {
  await until(() => (checkAlive(member), answers(member.ports.client)), STEP_MS_MAX);
}

/** Resolves with 0 while the member does not answer. */
async function revisionOf(member: Member): Promise<number> {
  checkAlive(member);
  await sleep(200);
  const url = `http://${member.endpoint}/v3/maintenance/status`;
  const options = { method: "POST", body: "{}", signal: AbortSignal.timeout(10_000) };
  const status = await fetch(url, options).then(
    (answer) => answer.json() as Promise<{ header?: { revision?: string } }>,
    () => undefined,
  );
  return Number(status?.header?.revision ?? 0);
}
