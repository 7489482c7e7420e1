import { copyBytes } from "../../../../src/common/base/index.ts";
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
  SnapshotSink,
} from "../../../../src/consensus/member/index.ts";
import { sizeOf } from "../../../../src/consensus/member/writes/received-messages.ts";
import { MESSAGE_TYPE, type Message } from "../../../../src/wire/proto/index.ts";
import type { Held } from "../late/proxy.ts";
import type { Network } from "./network.ts";

/** Another member, as `PeerLinks` see it. */
export interface Peer {
  readonly inbox: PeerInbox;
  readonly links?: PeerLinks | undefined;
  /** Whether the process runs. */
  readonly isAlive: boolean;
  /** Simulated time at which the process started. */
  readonly bornAt: number;
  arrive(work: () => void): void;
}

/** What the links need of the simulation. */
export interface LinkContext {
  readonly network: Network;
  /** Name of their own machine. */
  readonly name: string;
  /** The process that runs on a machine now. */
  peerOn(machine: string): Peer | undefined;
  /** The simulated time. `after` drops the work if this process ends before. */
  now(): number;
  after(ms: number, work: () => void): void;
  /** Does the work even if this process ends before. */
  afterAnyway(ms: number, work: () => void): void;
  /** The time by the clock of this process. */
  localNow(): number;
  say(what: string): void;
  /** Called for each message that leaves, even if it gets lost. */
  sent(message: Message): void;
  /** Called just before the receiver gets a message of this member. */
  arrives?(message: Message): void;
  /** Called when another member says that this one was removed. */
  removed(): void;
}

/** Size of the parts of a snapshot, and the time after which sending a part fails. */
const PART_BYTES = 16 * 1024;
const SNAPSHOT_MS_MAX = 5000;
/** Timeout of a call. Timeouts of etcd are about as long. */
const CALL_MS = 2000;
const WITHOUT_BATCHES = "m2";

/**
 * Time between two attempts to open a stream to another member (see `peer/stream-reader.ts`).
 */
const DIAL_MS = 1000;

/** The links of one process to the other members. */
export class PeerLinks implements NetworkPort {
  readonly #around: LinkContext;
  readonly #inbox: PeerInbox;
  /** The latest snapshot for each member. Only its result is reported. */
  readonly #snapshots = new Map<bigint, SnapshotImage>();
  readonly #hosts = new Map<bigint, string>();
  /** As with `Transport.meet`, a sender is answered even if the member list does not have it yet. */
  readonly #senders = new Map<bigint, string>();
  /** Snapshots that other members are receiving from this one. */
  readonly #uploads = new Set<{ readonly peer: Peer; readonly sink: SnapshotSink }>();
  #isStopped = false;

  constructor(around: LinkContext, inbox: PeerInbox) {
    this.#around = around;
    this.#inbox = inbox;
    around.network.proxy?.started(around.name);
  }

  setPeer(id: bigint, peerUrls: readonly string[]): void {
    const isNew = !this.#hosts.has(id);
    this.#hosts.set(id, machineAt(peerUrls[0]!));
    this.#around.network.proxy?.changed(this.#around.name);
    if (isNew) this.#afterOwn(DIAL_MS, () => this.#dial(id));
  }

  /** A member that sends no messages learns of its removal here, when it opens a stream. */
  #dial(id: bigint): void {
    const host = this.#hosts.get(id);
    if (this.#isStopped || host === undefined) return;
    const isRemoved = this.#reach(host)?.inbox.isRemoved(this.#inbox.ids.memberId);
    if (isRemoved === true) this.#hearOfRemoval(host);
    else this.#afterOwn(DIAL_MS, () => this.#dial(id));
  }

  #hearOfRemoval(host: string): void {
    this.#around.after(this.#around.network.aheadMs(host), () => this.#around.removed());
  }

  /** Counts from this machine's present, so that no timeout begins before its request has left. */
  #afterOwn(ms: number, work: () => void): void {
    const { network, name } = this.#around;
    this.#around.after(network.aheadMs(name) + ms, work);
  }

  removePeer(id: bigint): void {
    this.#hosts.delete(id);
    this.#senders.delete(id);
    this.#around.network.proxy?.changed(this.#around.name);
  }

  activeSince(id: bigint): number | undefined {
    const { network, name, localNow, now } = this.#around;
    const host = this.#hosts.get(id);
    const peer = host === undefined ? undefined : this.#around.peerOn(host);
    // A member refuses a stream that is meant for another id, see `peer/raft-endpoints.ts`.
    if (peer?.isAlive !== true || peer.inbox.ids.memberId !== id) return undefined;
    const open = network.openSince(name, host!);
    if (open === undefined) return undefined;
    return Math.max(open, peer.bornAt) + (localNow() - now() - network.aheadMs(name));
  }

  send(messages: readonly Message[]): void {
    if (this.#isStopped) return;
    for (const message of messages) this.#send(message);
  }

  #send(message: Message): void {
    const { to } = message;
    const host = this.#hosts.get(to) ?? this.#senders.get(to);
    if (host === undefined) return;
    const { network, name } = this.#around;
    this.#around.sent(message);
    network.proxy?.sent(name, message);
    const hasEntries = message.type === MESSAGE_TYPE.app && message.entries.length > 0;
    if (hasEntries && network.losingEntries.has(name)) return;
    const copy = copyMessage(message);
    const link = network.narrowLink(name, host);
    if (link === undefined) return this.#travel(host, copy);
    // As in `peer/peer.ts`, appends have a stream of their own, and a full queue drops in silence.
    const stream = `${name}>${host} ${message.type === MESSAGE_TYPE.app ? "msgapp" : "message"}`;
    if (!link.write(stream, sizeOf(copy), () => this.#travel(host, copy))) {
      this.#around.say(`-> ${host} ${describe(message)}, dropped`);
    }
  }

  /** Takes a message that has left its queue to the other member. */
  #travel(host: string, message: Message): void {
    const { network, name } = this.#around;
    const held = this.#held(host, message, (peer) => this.#hand(peer, message));
    if (network.proxy?.delays(message.type)) {
      this.#around.say(`-> ${host} ${describe(message)}, held`);
      return network.proxy.hold(held);
    }
    // Proposals are not doubled, because a doubled proposal would be applied twice. TCP prevents
    // that in a real cluster.
    const mayDouble = message.type !== MESSAGE_TYPE.prop;
    const arrivals = network.arrivals(name, host, mayDouble);
    const copies = arrivals.length === 1 ? "" : ` x${arrivals.length}`;
    this.#around.say(`-> ${host} ${describe(message)}${copies}`);
    if (arrivals.length === 0) this.#miss(message.to, held);
    // A message that has left does not end with its sender.
    for (const ms of arrivals) this.#around.afterAnyway(ms, () => this.#deliver(message, held));
  }

  #deliver(message: Message, held: Held): void {
    const peer = this.#reach(held.to);
    if (peer === undefined) return this.#miss(message.to, held);
    this.#around.network.proxy?.passed(held);
    if (!peer.inbox.isRemoved(this.#inbox.ids.memberId)) this.#hand(peer, message);
    else this.#hearOfRemoval(held.to);
  }

  #miss(to: bigint, held: Held): void {
    this.#around.network.proxy?.missed(held);
    this.#around.after(1, () => this.#inbox.reportUnreachable(to));
  }

  #hand(peer: Peer, message: Message): void {
    if (!admits(peer, message)) return;
    if (peer.links) peer.links.#senders.set(this.#inbox.ids.memberId, this.#around.name);
    peer.arrive(() => {
      this.#around.arrives?.(message);
      peer.inbox.receive(copyMessage(message));
    });
  }

  /** Prepares the late arrival of a message, or else of a call. The sender learns nothing of it. */
  #held(host: string, message: Message | undefined, hand: (peer: Peer) => void): Held {
    const around = this.#around;
    const sentAt = around.now() + around.network.aheadMs(around.name);
    const arrive = (): boolean => {
      const peer = around.peerOn(host);
      if (peer?.isAlive !== true) return false;
      const what = message === undefined ? "call" : describe(message);
      around.say(`~> ${host} ${what}, ${Math.round(around.now() - sentAt)} ms late`);
      hand(peer);
      return true;
    };
    const deliver = (): boolean => {
      if (around.now() >= sentAt) return arrive();
      // The proxy cannot pass on what its blocked sender has yet to send.
      around.afterAnyway(sentAt - around.now(), arrive);
      return true;
    };
    return { from: around.name, to: host, type: message?.type, deliver };
  }

  /** The process on another machine, if the network can reach it now. */
  #reach(host: string): Peer | undefined {
    const { network, name } = this.#around;
    const peer = network.isOpen(name, host) ? this.#around.peerOn(host) : undefined;
    return peer?.isAlive === true ? peer : undefined;
  }

  sendSnapshot(message: Message, image: SnapshotImage): void {
    const { to } = message;
    const meta = message.snapshot?.meta;
    this.#around.say(`=> ${this.#hosts.get(to)} snapshot ${meta?.term}/${meta?.index}`);
    this.#around.sent(message);
    this.#snapshots.set(to, image);
    const done = (isOk: boolean) => {
      if (this.#snapshots.get(to) !== image) return;
      this.#snapshots.delete(to);
      this.#around.say(`=> ${this.#hosts.get(to)} snapshot ${isOk ? "is there" : "failed"}`);
      this.#inbox.reportSnapshot(to, isOk);
    };
    this.#upload(copyMessage(message), image).then(done, () => done(false));
  }

  /** Resolves to whether the other member has installed the snapshot. */
  async #upload(message: Message, image: SnapshotImage): Promise<boolean> {
    const host = this.#hosts.get(message.to);
    const peer = host === undefined ? undefined : this.#reach(host);
    try {
      if (host === undefined || peer === undefined || !admits(peer, message)) return false;
      if (this.#around.network.proxy?.delays(message.type)) {
        await this.#holdSnapshot(host, message, image);
        return false;
      }
      const sink = await this.#over(host, peer, async () => peer.inbox.receiveSnapshot(message));
      if (sink === undefined || !("write" in sink)) return false;
      const upload = { peer, sink };
      this.#uploads.add(upload);
      const isTaken = await this.#copy(image, host, upload);
      this.#uploads.delete(upload);
      return isTaken;
    } finally {
      image.close();
    }
  }

  /** The proxy reads the whole request before it passes any of it on. */
  async #holdSnapshot(host: string, message: Message, image: SnapshotImage): Promise<void> {
    const parts: Uint8Array[] = [];
    for (let at = 0; at < image.sizeBytes; at += PART_BYTES) parts.push(await readPart(image, at));
    const hand = (peer: Peer): void => peer.arrive(() => void handSnapshot(peer, message, parts));
    this.#around.network.proxy?.hold(this.#held(host, message, hand));
  }

  async #copy(
    image: SnapshotImage,
    host: string,
    { peer, sink }: { readonly peer: Peer; readonly sink: SnapshotSink },
  ): Promise<boolean> {
    const { network, name } = this.#around;
    const there = (work: () => Promise<void>, options?: { isStreamed: boolean }) =>
      this.#over(host, peer, () => work().then(() => true), options);
    for (let at = 0; at < image.sizeBytes; at += PART_BYTES) {
      const part = await readPart(image, at);
      const link = network.narrowLink(name, host);
      if (link)
        await new Promise<void>((passed) =>
          link.write(`${name}>${host} snapshot`, part.length, passed),
        );
      if ((await there(() => sink.write(part), { isStreamed: true })) === true) continue;
      peer.arrive(() => void sink.abort());
      return false;
    }
    return (await there(() => sink.finish())) === true;
  }

  /** Ends the links with their process. Members that receive a snapshot from it notice. */
  ended(): void {
    this.#isStopped = true;
    const { network, name } = this.#around;
    for (const { peer, sink } of this.#uploads) {
      this.#around.afterAnyway(network.aheadMs(name) + network.delay(), () =>
        peer.arrive(() => void sink.abort()),
      );
    }
  }

  /**
   * Runs `work` at another member and brings back the result. Resolves to undefined if the network
   * is cut or one of the two processes ends. Distance does not slow down the parts of a stream,
   * because a real sender does not wait for each one.
   */
  #over<T>(
    host: string,
    peer: Peer,
    work: () => Promise<T>,
    { isStreamed = false } = {},
  ): Promise<T | undefined> {
    const { network, name } = this.#around;
    const savedMs = isStreamed ? network.distanceMs(name, host) : 0;
    return new Promise((resolve) => {
      const fail = () => resolve(undefined);
      this.#afterOwn(SNAPSHOT_MS_MAX, fail);
      const begin = () => {
        if (!network.isOpen(name, host) || !peer.isAlive) return fail();
        peer.arrive(() => {
          const back = (value: T) => {
            if (network.isOpen(host, name))
              this.#around.after(network.delayBetween(host, name) - savedMs, () => resolve(value));
          };
          work().then(back, () =>
            this.#around.after(network.aheadMs(host) + network.delay(), fail),
          );
        });
      };
      this.#around.after(network.delayBetween(name, host) - savedMs, begin);
    });
  }

  hashKv(peer: bigint, revision: number): Promise<PeerReply<PeerHash>> {
    return this.#call(peer, (inbox) => inbox.hashKv(revision));
  }

  stateSummary(peer: bigint, index: number): Promise<PeerReply<StateSummary | undefined>> {
    return this.#call(peer, async (inbox) => ({
      kind: "value",
      value: inbox.ids.memberId === peer ? inbox.stateSummary(index) : undefined,
    }));
  }

  promote(peer: bigint, learner: bigint, token?: string): Promise<PeerReply<string>> {
    return this.#call(peer, (inbox) => inbox.promote(learner, token));
  }

  renewLease(peer: bigint, lease: bigint, timeoutMs: number): Promise<PeerReply<number>> {
    return this.#call(peer, (inbox) => inbox.renewLease(lease), timeoutMs);
  }

  /**
   * The member on the machine `WITHOUT_BATCHES` does not support batches, like a member of etcd.
   */
  async renewLeases(
    peer: bigint,
    leases: readonly bigint[],
    timeoutMs: number,
  ): Promise<PeerReply<PeerTtls>> {
    if (this.#hosts.get(peer) === WITHOUT_BATCHES) return { kind: "value", value: [] };
    return this.#call(peer, (inbox) => inbox.renewLeases(leases), timeoutMs);
  }

  timeToLive(
    peer: bigint,
    query: { readonly lease: bigint; readonly keys: boolean },
    timeoutMs: number,
  ): Promise<PeerReply<PeerLease>> {
    return this.#call(peer, (inbox) => inbox.timeToLive(query), timeoutMs);
  }

  version(peer: bigint): Promise<PeerReply<PeerVersion>> {
    return this.#call(peer, async (inbox) => ({ kind: "value", value: inbox.version() }));
  }

  /**
   * Sends a request as the members do over HTTP. Without a reply, the request may still have been
   * carried out.
   */
  async #call<T>(
    id: bigint,
    ask: (inbox: PeerInbox) => Promise<PeerReply<T>>,
    timeoutMs = CALL_MS,
  ): Promise<PeerReply<T>> {
    const host = this.#hosts.get(id);
    const peer = host === undefined ? undefined : this.#reach(host);
    const unreached = { kind: "unreached", reason: "no way there" } as const;
    if (host === undefined) return unreached;
    // The transport repeats calls. An answer needs its connection, so only the request can be late.
    const held = this.#held(host, undefined, (later) =>
      later.arrive(() => void ask(later.inbox).catch(() => {})),
    );
    this.#around.network.proxy?.[peer === undefined ? "missed" : "passed"](held);
    if (peer === undefined) return unreached;
    const late = new Promise<undefined>((resolve) =>
      this.#afterOwn(timeoutMs, () => resolve(undefined)),
    );
    const answer = this.#over(host, peer, () => ask(peer.inbox));
    return (await Promise.race([answer, late])) ?? unreached;
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return Promise.resolve();
  }
}

/** As in `Transport.refusalOf`. A forwarded proposal or read is `from` the member that made it. */
function admits({ inbox }: Peer, { from, to }: Message): boolean {
  return !inbox.isRemoved(from) && inbox.ids.memberId === to;
}

async function readPart(image: SnapshotImage, at: number): Promise<Uint8Array> {
  const part = new Uint8Array(Math.min(PART_BYTES, image.sizeBytes - at));
  await image.read(at, part);
  return part;
}

async function handSnapshot(peer: Peer, m: Message, parts: readonly Uint8Array[]): Promise<void> {
  const sink = admits(peer, m) ? peer.inbox.receiveSnapshot(m) : undefined;
  if (sink === undefined || !("write" in sink)) return;
  try {
    for (const part of parts) await sink.write(part);
    await sink.finish();
  } catch {
    // As in the transport, the error only ends the request.
    await sink.abort().catch(() => {});
  }
}

/** Finds the machine of an URL. Host names such as `m1` and `m1-7` belong to the same machine. */
function machineAt(url: string): string {
  return new URL(url).hostname.split("-")[0]!;
}

/** Copies a message with all its bytes. */
export function copyMessage(message: Message): Message {
  return {
    ...message,
    entries: message.entries.map((entry) => ({ ...entry, data: copyBytes(entry.data) })),
    context: copyBytes(message.context),
    snapshot: message.snapshot && { ...message.snapshot, data: copyBytes(message.snapshot.data) },
  };
}

const TYPE_NAMES: ReadonlyMap<number, string> = new Map(
  Object.entries(MESSAGE_TYPE).map(([name, type]) => [type, name]),
);

function describe(message: Message): string {
  const { type, term, logTerm, index, entries, commit, reject, rejectHint } = message;
  const parts = [`${TYPE_NAMES.get(type)} term ${term} at ${logTerm}/${index}`];
  if (entries.length > 0) parts.push(`entries ${entries.length}`);
  if (commit > 0) parts.push(`commit ${commit}`);
  if (reject) parts.push(`refused, hint ${rejectHint}`);
  return parts.join(", ");
}
