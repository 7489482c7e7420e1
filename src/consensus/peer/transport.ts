import type { Agent } from "node:http";
import type { Socket } from "node:net";
import { sleep } from "../../common/timers/index.ts";
import type { Message } from "../../wire/proto/index.ts";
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
} from "../member/index.ts";
import { newAgent } from "./http/call.ts";
import { type Forwarded, Forwarder } from "./http/forwarder.ts";
import * as calls from "./calls.ts";
import { targetOf } from "./dial.ts";
import type { StreamKind } from "./encoders.ts";
import { hex, type Local, type TransportOptions, UrlPicker } from "./local.ts";
import { PeerMetrics } from "./metrics.ts";
import { Peer } from "./peer.ts";
import { Pipeline } from "./pipeline.ts";

/** Unknown members whose URLs are remembered. */
const STRANGERS_MAX = 64;
/** How long queued messages may take to be sent when the member stops. */
const STOP_MS = 200;

/**
 * A member's links to all its peers. It sends raft messages and requests to them, and the handlers
 * of the peer port reach the member through it.
 */
export class Transport implements NetworkPort {
  readonly local: Local;
  readonly #peers = new Map<bigint, Peer>();
  /**
   * Members that have sent messages and are not in the member list yet. A member whose list is
   * outdated must answer them to catch up.
   */
  readonly #strangers = new Map<bigint, Pipeline>();
  /** The URLs that the cluster has stored for each peer. A route takes their place. */
  readonly #storedUrls = new Map<bigint, readonly string[]>();
  #routes: ReadonlyMap<bigint, string> = new Map();
  readonly #agent: Agent;
  #forwarder: Forwarder | undefined;
  #isStopped = false;

  constructor(options: TransportOptions, inbox: PeerInbox) {
    this.#agent = newAgent({ keepsThem: true });
    this.local = {
      ...options,
      ...inbox.ids,
      inbox,
      metrics: new PeerMetrics(),
    };
  }

  get metrics(): PeerMetrics {
    return this.local.metrics;
  }

  send(messages: readonly Message[]): void {
    const sentTo = new Set<Peer>();
    for (const m of messages) {
      const peer = this.#peers.get(m.to);
      if (peer !== undefined) {
        peer.send(m);
        sentTo.add(peer);
      } else if (this.#strangers.get(m.to)?.send(m) === false) {
        this.metrics.sendFailures.add(m.to);
      }
    }
    for (const peer of sentTo) peer.flush();
  }

  sendSnapshot(message: Message, image: SnapshotImage): void {
    const peer = this.#peers.get(message.to);
    if (peer !== undefined) {
      peer.sendSnapshot(message, image);
      return;
    }
    image.close();
    this.local.inbox.reportSnapshot(message.to, false);
  }

  /** From now on, dials these peers at these URLs, and all others at their stored ones. */
  setRoutes(routes: ReadonlyMap<bigint, string>): void {
    this.#routes = routes;
    for (const [id, urls] of this.#storedUrls) this.setPeer(id, urls);
  }

  setPeer(id: bigint, storedUrls: readonly string[]): void {
    if (this.#isStopped || id === this.local.memberId) return;
    this.#storedUrls.set(id, storedUrls);
    const route = this.#routes.get(id);
    const urls = route === undefined ? storedUrls : [route];
    const peer = this.#peers.get(id);
    if (peer !== undefined) {
      if (urls.join() !== peer.urls.join()) this.#update(id, peer, urls);
      return;
    }
    this.#dropStranger(id);
    this.#peers.set(id, new Peer(this.local, { id, urls }, (m) => this.deliver(m)));
    this.#log("added remote peer", { "remote-peer-id": hex(id), "remote-peer-urls": urls });
  }

  #update(id: bigint, peer: Peer, urls: readonly string[]): void {
    peer.update(urls);
    const facts = { "updated-remote-peer-id": hex(id), "updated-remote-peer-urls": urls };
    this.#log("updated remote peer", facts);
  }

  removePeer(id: bigint): void {
    this.#dropStranger(id);
    const peer = this.#peers.get(id);
    this.#peers.delete(id);
    this.#storedUrls.delete(id);
    peer?.stop();
    if (peer !== undefined) this.#log("removed remote peer", { "removed-remote-peer-id": hex(id) });
  }

  activeSince(id: bigint): number | undefined {
    return this.#peers.get(id)?.activeSince;
  }

  linkedIds(): bigint[] {
    return [...this.#peers].flatMap(([id, peer]) => (peer.isLinked ? id : []));
  }

  heardIds(): bigint[] {
    return [...this.#peers].flatMap(([id, peer]) => (peer.isHeard ? id : []));
  }

  /**
   * Remembers the URLs of a sender that is not in the member list, so that it can be answered,
   * unless `STRANGERS_MAX` are known already. Throws if they are malformed: then the request is not
   * answered.
   */
  meet(id: bigint, urls: readonly string[]): void {
    if (this.#isStopped || this.#peers.has(id) || this.#strangers.has(id)) return;
    for (const url of urls) targetOf(url);
    if (this.#strangers.size >= STRANGERS_MAX) return;
    const remote = { id, urls: new UrlPicker(urls) };
    const onLoss = (): void => this.local.inbox.reportUnreachable(id);
    this.#strangers.set(id, new Pipeline(this.local, remote, () => this.#agent, onLoss));
    this.#log("added new remote peer", { "remote-peer-id": hex(id), "remote-peer-urls": urls });
  }

  isPeer(id: bigint): boolean {
    return this.#peers.has(id);
  }

  /** Sends the guard's text to all peers now. Those that miss it get it with the next probe. */
  announce(): void {
    for (const peer of this.#peers.values()) peer.announce();
  }

  /** Takes a stream that a peer has opened. */
  attach(id: bigint, kind: StreamKind, socket: Socket): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || this.#isStopped) socket.destroy();
    else peer.attach(kind, socket);
  }

  /** Gives a message to the member. Returns the reason if the member refuses it. */
  deliver(m: Message): string | undefined {
    const refusal = this.refusalOf(m);
    if (refusal !== undefined) return refusal;
    this.#peers.get(m.from)?.noteMessage();
    this.local.inbox.receive(m);
    return undefined;
  }

  /** Why a message is refused: it is for another member, or its sender was removed. */
  refusalOf(m: Message): string | undefined {
    const { inbox, memberId, logger } = this.local;
    const isRemoved = inbox.isRemoved(m.from);
    if (!isRemoved && m.to === memberId) return undefined;
    const what = isRemoved ? "from removed member" : "to mismatch member";
    const facts = { "local-member-id": hex(memberId), from: hex(m.from), to: hex(m.to) };
    logger.warn(`rejected Raft message ${what}`, facts);
    return `cannot process message ${what}`;
  }

  hashKv(peer: bigint, revision: number): Promise<PeerReply<PeerHash>> {
    return calls.hashKv(this.#route(peer), revision);
  }

  async stateSummary(id: bigint, index: number): Promise<PeerReply<StateSummary | undefined>> {
    const peer = this.#peers.get(id);
    if (peer?.mayKnowSummaries !== true) return calls.NO_SUMMARIES;
    const reply = await calls.stateSummary(this.#route(id), id, index);
    if (reply === calls.NO_SUMMARIES) peer.mayKnowSummaries = false;
    return reply;
  }

  promote(peer: bigint, learner: bigint, token?: string): Promise<PeerReply<string>> {
    return this.#forward(peer, this.local.requestTimeoutMs, (route) =>
      calls.promote(route, learner, token),
    );
  }

  renewLease(peer: bigint, lease: bigint, timeoutMs: number): Promise<PeerReply<number>> {
    return this.#forward(peer, timeoutMs, (route) => calls.renewLease(route, lease));
  }

  async renewLeases(
    id: bigint,
    leases: readonly bigint[],
    timeoutMs: number,
  ): Promise<PeerReply<PeerTtls>> {
    const peer = this.#peers.get(id);
    if (peer?.mayKnowBatches !== true) return { kind: "value", value: [] };
    const reply = await calls.renewLeases({ ...this.#route(id), timeoutMs }, leases);
    if (reply.kind === "value" && reply.value.length < leases.length) peer.mayKnowBatches = false;
    return reply;
  }

  timeToLive(
    peer: bigint,
    query: { readonly lease: bigint; readonly keys: boolean },
    timeoutMs: number,
  ): Promise<PeerReply<PeerLease>> {
    return this.#forward(peer, timeoutMs, (route) => calls.timeToLive(route, query));
  }

  version(peer: bigint): Promise<PeerReply<PeerVersion>> {
    const failed = calls.logNotReached(this.local.logger, peer);
    return calls.version({ ...this.#route(peer), failed });
  }

  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    const peers = [...this.#peers.values()];
    for (const peer of peers) peer.flush();
    for (const peer of peers) peer.stop();
    for (const id of this.#strangers.keys()) this.#dropStranger(id);
    this.#peers.clear();
    if (peers.length > 0) await sleep(STOP_MS);
    this.#agent.destroy();
    this.#forwarder?.close();
  }

  #forward<T>(leader: bigint, timeoutMs: number, ask: Forwarded<T>): Promise<PeerReply<T>> {
    if (this.#forwarder?.leader !== leader) {
      // Nobody waits for the former leader any more, and its connections may hold all descriptors.
      this.#forwarder?.close();
      this.#forwarder = new Forwarder(leader);
    }
    return this.#forwarder.send({ ...this.#route(leader), timeoutMs }, ask);
  }

  #route(id: bigint) {
    const { dialTimeoutMs, requestTimeoutMs, clusterId, identity } = this.local;
    return {
      identity,
      urls: this.#peers.get(id)?.urls ?? [],
      agent: this.#agent,
      clusterId,
      dialTimeoutMs,
      timeoutMs: requestTimeoutMs,
    };
  }

  #dropStranger(id: bigint): void {
    this.#strangers.get(id)?.stop();
    this.#strangers.delete(id);
  }

  #log(message: string, facts: object): void {
    this.local.logger.info(message, { "local-member-id": hex(this.local.memberId), ...facts });
  }
}
