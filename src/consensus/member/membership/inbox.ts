import { type Failure, fail, MESSAGE_TYPE, type Message } from "../../../wire/proto/index.ts";
import { membersToJson, versionForPeers } from "../../../state/cluster/index.ts";
import type { Parts } from "../assemble.ts";
import type {
  PeerHash,
  PeerInbox,
  PeerLease,
  PeerReply,
  PeerTtls,
  PeerVersion,
  SnapshotSink,
  StateSummary,
} from "../ports.ts";

/** Receives the messages and requests of other members. */
export class Inbox implements PeerInbox {
  readonly ids: { readonly clusterId: bigint; readonly memberId: bigint };
  readonly #parts: () => Parts;

  /** `parts` is a function, because the links need this inbox before the other parts exist. */
  constructor(ids: Inbox["ids"], parts: () => Parts) {
    this.ids = ids;
    this.#parts = parts;
  }

  receive(message: Message): void {
    // Snapshots arrive by `receiveSnapshot`, together with a page file.
    if (message.type === MESSAGE_TYPE.snap) return;
    const { diskMonitor, elections, preVoteOrder } = this.#parts();
    if (message.type === MESSAGE_TYPE.app) diskMonitor.leaderCommitted(message.commit);
    elections.heard(message);
    preVoteOrder.receive(message);
  }

  isRemoved(id: bigint): boolean {
    return this.#parts().context.state.members.isRemoved(id);
  }

  reportUnreachable(id: bigint): void {
    const { context, loop } = this.#parts();
    context.node.reportUnreachable(id);
    loop.wake();
  }

  reportGone(id: bigint): void {
    this.reportUnreachable(id);
    this.#parts().elections.gone(id);
  }

  reportRemoved(): void {
    this.#parts().membership.removedByPeer();
  }

  reportSnapshot(id: bigint, isOk: boolean): void {
    const { context, sentSnapshots, loop } = this.#parts();
    if (!isOk) return sentSnapshots.undelivered(id);
    sentSnapshots.delivered(id);
    context.node.reportSnapshot(id, "finished");
    loop.wake();
  }

  receiveSnapshot(message: Message): SnapshotSink | Failure {
    return this.#parts().receivedSnapshots.receive(message);
  }

  membersJson(): string {
    return membersToJson(this.#parts().context.state.members.list());
  }

  version(): PeerVersion {
    const { state, maxClusterVersion } = this.#parts().context;
    const { version, storageVersion } = state.members;
    return {
      server: versionForPeers(maxClusterVersion),
      cluster: version === "" ? "not_decided" : version,
      storage: storageVersion,
      raisesLearnersMax: true,
      quotaBytes: Math.min(state.quota.ownBytes, Number.MAX_SAFE_INTEGER),
    };
  }

  /**
   * Answers after a linearizable read. Without a connected quorum it refuses at once instead of
   * waiting: a new member of etcd asks this before it serves, and the quorum may need that member.
   */
  async isDowngradeEnabled(): Promise<PeerReply<boolean>> {
    const { context, leadership, reads } = this.#parts();
    const failure = leadership.isBacked ? await reads.caughtUp() : fail("unhealthy");
    if (failure !== undefined) return { kind: "refused", failure };
    return { kind: "value", value: context.state.members.downgrade.enabled };
  }

  async hashKv(revision: number): Promise<PeerReply<PeerHash>> {
    const { state, slicer } = this.#parts().context;
    const found = await slicer.run(state.store.comparableHash(revision));
    if (typeof found === "string") return { kind: "refused", failure: fail(found) };
    return { kind: "value", value: { ...found, revision: state.store.currentRevision } };
  }

  stateSummary(index: number): StateSummary | undefined {
    return this.#parts().context.history.upTo(index);
  }

  logEnd(): { readonly term: number; readonly index: number } {
    const { log } = this.#parts().context.node;
    return { term: log.term(log.lastIndex)!, index: log.lastIndex };
  }

  async promote(learner: bigint, token?: string): Promise<PeerReply<string>> {
    const { context, membership } = this.#parts();
    const failure = await context.refusalOfRoot?.(token);
    if (failure !== undefined) return { kind: "refused", failure };
    return membership.answerPromotion(learner);
  }

  renewLease(lease: bigint): Promise<PeerReply<number>> {
    return this.#parts().renewals.answerRenewal(lease);
  }

  renewLeases(leases: readonly bigint[]): Promise<PeerReply<PeerTtls>> {
    return this.#parts().renewals.answerBatch(leases);
  }

  timeToLive({ lease, keys }: { lease: bigint; keys: boolean }): Promise<PeerReply<PeerLease>> {
    return this.#parts().renewals.answerTimeToLive(lease, keys);
  }
}
