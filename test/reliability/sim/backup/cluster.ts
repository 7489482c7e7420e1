/** A cluster as a backup sees it. Its state is a checksum of all its entries so far. */
import { hash } from "node:crypto";
import { Arena, EMPTY_BYTES, textToBytes } from "../../../../src/common/base/index.ts";
import {
  api,
  encodeInternalRequest,
  encodeMessage,
  type Entry,
  ENTRY_TYPE,
  isRequest,
  REQUEST,
  withStamp,
} from "../../../../src/wire/proto/index.ts";
import type { Identity } from "../../../../src/storage/archive/index.ts";
import type { World } from "./world.ts";

export interface State {
  readonly index: number;
  readonly revision: number;
  readonly sum: string;
}

/** A state that the cluster really had. */
export interface Moment extends State {
  readonly life: Life;
  readonly entry: Entry;
  readonly trueMs: number;
  /** The entry's time by the leader's clock; 0 for an entry without a request. */
  readonly stampMs: number;
}

/** One log. A restore and a lost disk each begin another one, under the same cluster id. */
export interface Life {
  readonly origin: "new" | "restore" | "lost-disk";
  readonly beganMs: number;
  /** The state after the entry with index `i` is at position `i - 1`. */
  readonly moments: Moment[];
}

export interface Member {
  program: "quord" | "etcd";
  isUp: boolean;
  /** A connection ends when this number changes. */
  starts: number;
  /** The first entry that its log still has. */
  firstIndex: number;
}

export function applied({ revision, sum }: State, entry: Entry): State {
  const next = hash("md5", `${sum} ${entry.index} ${Buffer.from(entry.data).toString("hex")}`);
  return { index: entry.index, revision: revision + (isRequest(entry) ? 1 : 0), sum: next };
}

export class Cluster {
  readonly id = 0xc1n;
  readonly members: Member[] = [0, 1, 2].map(() => {
    return { program: "quord", isUp: true, starts: 0, firstIndex: 1 };
  });
  readonly lives: Life[] = [];
  readonly bySum = new Map<string, Moment>();
  readonly #world: World;
  readonly #name: string;
  readonly #arena = new Arena();

  /** `name` tells this cluster's entries and directories from those of an unrelated one. */
  constructor(world: World, name = "main") {
    this.#world = world;
    this.#name = name;
    this.begin("new");
    for (let puts = 0; puts < 5; puts++) this.put();
  }

  get life(): Life {
    return this.lives.at(-1)!;
  }

  get latest(): Moment {
    return this.life.moments.at(-1)!;
  }

  /** What a snapshot of this member shows. Each life has a directory, which etcd does not name. */
  identityAt({ program }: Member): Identity {
    const { moments } = this.life;
    const puts = moments.filter(({ stampMs }) => stampMs > 0).slice(0, 3);
    const changes = Object.fromEntries(puts.map(({ revision, sum }) => [revision, sum]));
    const server = { member: "1", directory: moments[0]!.sum.slice(0, 16) };
    return program === "etcd" ? { changes } : { server, changes };
  }

  begin(origin: Life["origin"]): void {
    const revision = origin === "restore" ? this.lives.length * 1_000_000 : 1;
    this.lives.push({ origin, beganMs: this.#world.nowMs, moments: [] });
    this.#append(EMPTY_BYTES, 0, { index: 0, revision, sum: `${this.#name} ${this.lives.length}` });
    for (let entries = 0; entries < 3; entries++) this.elect();
    for (const member of this.members) [member.starts, member.firstIndex] = [member.starts + 1, 1];
  }

  put(): void {
    const put = { key: textToBytes("key"), value: textToBytes(`${this.#name} ${this.bySum.size}`) };
    const stampMs = this.#world.clock("leader");
    // As in a real cluster, no two requests have the same id.
    const id = { member: 1, sequence: parseInt(hash("md5", put.value).slice(0, 12), 16) };
    const body = encodeMessage(api.PutRequest, put);
    const request = encodeInternalRequest(this.#arena, REQUEST.put, body, id);
    this.#append(withStamp(this.#arena, request, stampMs), stampMs, this.latest);
  }

  elect(): void {
    this.#append(EMPTY_BYTES, 0, this.latest);
  }

  #append(data: Uint8Array, stampMs: number, before: State): void {
    const entry = { index: before.index + 1, term: 2, type: ENTRY_TYPE.normal, data };
    const { life } = this;
    const moment = { ...applied(before, entry), life, entry, stampMs, trueMs: this.#world.nowMs };
    life.moments.push(moment);
    this.bySum.set(moment.sum, moment);
  }
}
