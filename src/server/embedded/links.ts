import {
  type Message,
  Reader,
  readRaftMessage,
  Writer,
  writeRaftMessage,
} from "../../wire/proto/index.ts";
import type {
  NetworkPort,
  PeerHash,
  PeerInbox,
  PeerLease,
  PeerReply,
  PeerTtls,
  PeerVersion,
  SnapshotImage,
  StateSummary,
} from "../../consensus/member/index.ts";
import type { MemberClock } from "./clock.ts";

/** The links of the running members of one cluster, by member id. */
export type Network = Map<bigint, MemoryLinks>;

interface LinksOptions {
  readonly network: Network;
  /** Members reach each other if they are on the same side. */
  readonly side: () => number;
  readonly time: MemberClock;
  /** Called when another member says that this one was removed from the cluster. */
  readonly onRemoved: () => void;
}

const UNREACHED = { kind: "unreached", reason: "the member cannot be reached" } as const;

/** This many messages wait for a paused member. Further ones are dropped, and raft sends again. */
const WAITING_MAX = 4096;

/** Links a member to the others in this process. Each message takes an event loop turn. */
export class MemoryLinks implements NetworkPort {
  readonly #inbox: PeerInbox;
  /** The latest snapshot for each member. Only its result is reported. */
  readonly #snapshots = new Map<bigint, SnapshotImage>();
  readonly #options: LinksOptions;
  /** Functions that fail the requests which this member has yet to answer. */
  readonly #unanswered = new Set<() => void>();

  constructor(inbox: PeerInbox, options: LinksOptions) {
    this.#inbox = inbox;
    this.#options = options;
  }

  /** Makes this member reachable. */
  start(): void {
    this.#options.network.set(this.#inbox.ids.memberId, this);
  }

  async stop(): Promise<void> {
    const { network } = this.#options;
    const { memberId } = this.#inbox.ids;
    network.delete(memberId);
    this.failUnanswered();
    for (const id of network.keys()) {
      const peer = this.#reach(id);
      if (peer !== undefined) peer.#options.time.soon(() => peer.#inbox.reportGone(memberId));
    }
  }

  /**
   * Fails the requests that other members have sent to this one. They have no time limit here, so
   * they would wait for ever for a paused or killed member.
   */
  failUnanswered(): void {
    for (const fail of this.#unanswered) fail();
  }

  // Members find each other by id, so their URLs do not matter.
  setPeer(): void {}
  removePeer(): void {}

  /**
   * Returns -Infinity, "active since for ever", for a peer that can be reached, and otherwise
   * undefined. With the real time, membership changes would be refused in a link's first 5 seconds.
   */
  activeSince(id: bigint): number | undefined {
    const isPeer = id !== this.#inbox.ids.memberId && this.#reach(id) !== undefined;
    return isPeer ? Number.NEGATIVE_INFINITY : undefined;
  }

  send(messages: readonly Message[]): void {
    for (const message of messages.map(copyOf)) {
      this.#options.time.soon(() => this.#deliver(message));
    }
  }

  sendSnapshot(message: Message, image: SnapshotImage): void {
    const copy = copyOf(message);
    this.#snapshots.set(copy.to, image);
    void this.#ask(copy.to, (inbox) => upload(copy, image, inbox)).then(({ kind }) => {
      image.close();
      if (this.#snapshots.get(copy.to) !== image) return;
      this.#snapshots.delete(copy.to);
      this.#inbox.reportSnapshot(copy.to, kind === "value");
    });
  }

  hashKv(peer: bigint, revision: number): Promise<PeerReply<PeerHash>> {
    return this.#ask(peer, (inbox) => inbox.hashKv(revision));
  }

  stateSummary(peer: bigint, index: number): Promise<PeerReply<StateSummary | undefined>> {
    return this.#ask(peer, async (inbox) => ({ kind: "value", value: inbox.stateSummary(index) }));
  }

  promote(peer: bigint, learner: bigint, token?: string): Promise<PeerReply<string>> {
    return this.#ask(peer, (inbox) => inbox.promote(learner, token));
  }

  renewLease(peer: bigint, lease: bigint): Promise<PeerReply<number>> {
    return this.#ask(peer, (inbox) => inbox.renewLease(lease));
  }

  renewLeases(peer: bigint, leases: readonly bigint[]): Promise<PeerReply<PeerTtls>> {
    return this.#ask(peer, (inbox) => inbox.renewLeases(leases));
  }

  timeToLive(peer: bigint, query: { lease: bigint; keys: boolean }): Promise<PeerReply<PeerLease>> {
    return this.#ask(peer, (inbox) => inbox.timeToLive(query));
  }

  version(peer: bigint): Promise<PeerReply<PeerVersion>> {
    return this.#ask(peer, async (inbox) => ({ kind: "value", value: inbox.version() }));
  }

  #reach(id: bigint): MemoryLinks | undefined {
    const peer = this.#options.network.get(id);
    return peer !== undefined && peer.#options.side() === this.#options.side() ? peer : undefined;
  }

  #deliver(message: Message): void {
    const peer = this.#reach(message.to);
    if (peer === undefined || peer.#options.time.gate.size >= WAITING_MAX) {
      return this.#inbox.reportUnreachable(message.to);
    }
    if (peer.#inbox.isRemoved(this.#inbox.ids.memberId)) {
      this.#inbox.reportRemoved();
      return this.#options.onRemoved();
    }
    peer.#options.time.gate.pass(() => peer.#inbox.receive(message));
  }

  async #ask<T>(
    id: bigint,
    ask: (inbox: PeerInbox) => Promise<PeerReply<T>>,
  ): Promise<PeerReply<T>> {
    await this.#options.time.nextTurn();
    const peer = this.#reach(id);
    if (peer === undefined || peer.#options.time.gate.isClosed) return UNREACHED;
    const { promise, resolve } = Promise.withResolvers<PeerReply<T>>();
    const fail = (): void => resolve(UNREACHED);
    peer.#unanswered.add(fail);
    ask(peer.#inbox).then(resolve, fail);
    return promise.finally(() => peer.#unanswered.delete(fail));
  }
}

async function upload(
  message: Message,
  image: SnapshotImage,
  to: PeerInbox,
): Promise<PeerReply<void>> {
  const bytes = new Uint8Array(image.sizeBytes);
  await image.read(0, bytes);
  const sink = to.receiveSnapshot(message);
  if ("code" in sink) return { kind: "refused", failure: sink };
  await sink.write(bytes);
  return { kind: "value", value: await sink.finish() };
}

/** Makes a deep copy, because the sender may reuse the bytes of a message after `send` returns. */
function copyOf(message: Message): Message {
  const writer = new Writer(128);
  writeRaftMessage(writer, message);
  return readRaftMessage(new Reader(writer.copy()));
}
