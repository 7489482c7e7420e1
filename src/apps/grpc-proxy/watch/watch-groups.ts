import { bytesToKey } from "../../../common/base/index.ts";
import { every, type Timer } from "../../../common/timers/index.ts";
import { type api, CODE } from "../../../wire/proto/index.ts";
import { type Client, FROM_KEY, kv, needsSignIn, StatusError } from "../../../client/core/index.ts";
import { Tally } from "../../../server/api/index.ts";
import { Batches } from "../batches.ts";
import { metadataOf } from "../calls.ts";
import { Broadcast, type BroadcastEvents } from "./broadcast.ts";
import type { Update } from "./update.ts";
import type { Watcher } from "./watcher.ts";

const CHECK = { ...kv.txn, retry: "repeatable" } as const;
/** How often broadcasts of one group compare their progress, in order to merge. */
const MERGE_MS = 250;
/**
 * Every this many ticks, each broadcast asks for its progress. Its position then stays recent, so
 * that it can resume after a compaction.
 */
const REFRESH_TICKS = 40;

/**
 * A group takes about 25 KB. At this limit, the tokens with the most groups get no new one. The
 * others share a tenth more.
 */
const GROUPS_MAX = 50_000;
const LEAVES_PER_TURN = 100;

type Subject = Pick<Watcher, "token" | "request">;

/**
 * Assigns watchers to broadcasts. Watchers with the same token and the same keys form a group. A
 * group normally has one broadcast. A watcher that needs older events gets an additional one, which
 * is merged into the other once it has caught up.
 */
export class WatchGroups implements BroadcastEvents {
  /**
   * The revision of the last compaction through this proxy. A watcher that starts before it gets
   * its own watch at a member, which decides whether to cancel it.
   */
  compactRevision = 0;
  /** Responses that a member did not have to send. */
  eventsCoalesced = 0;
  readonly #client: Client;
  readonly #groupsMax: number;
  readonly #groups = new Map<string, Set<Broadcast>>();
  readonly #groupsByToken = new Tally<string>();
  readonly #checks = new Batches<api.TxnResponse>();
  readonly #timer: Timer = every(MERGE_MS, () => this.#tick()).unref();
  readonly #leaving: Watcher[] = [];
  #ticks = 0;

  constructor(client: Client, groupsMax = GROUPS_MAX) {
    this.#client = client;
    this.#groupsMax = groupsMax;
  }

  /**
   * The number of watchers that share a broadcast, and so need no watch of their own at a member.
   */
  get watchersCoalesced(): number {
    const broadcasts = [...this.#groups.values()].flatMap((group) => Array.from(group));
    return broadcasts.reduce((sum, { watchers }) => sum + watchers.size - 1, 0);
  }

  /**
   * Asks a member whether a caller may read a range now, since a token's rights may have changed
   * after its broadcast began. The range is put in the branch of a transaction that does not run:
   * members check the rights for both branches. Resolves with a linearizable header, and rejects
   * with `StatusError`.
   */
  async check(subject: Subject): Promise<api.ResponseHeader> {
    const { key, rangeEnd } = subject.request;
    // A watch may have an empty key, but a range may not.
    const failure = [{ requestRange: { key: key.length > 0 ? key : FROM_KEY, rangeEnd } }];
    const context = { metadata: metadataOf(subject.token) };
    const ask = (): Promise<api.TxnResponse> => this.#client.call(CHECK, { failure }, context);
    return (await this.#checks.ask(groupOf(subject), ask)).header;
  }

  hasCapacityFor(subject: Subject): boolean {
    const excess = this.#groups.size - this.#groupsMax;
    if (excess < 0 || this.#groups.has(groupOf(subject))) return true;
    return excess < this.#groupsMax / 10 && !this.#groupsByToken.isAmongLargest(subject.token);
  }

  /** The revision for a watcher that starts now. A broadcast may have advanced since the check. */
  currentRevision(subject: Subject, { revision }: api.ResponseHeader): number {
    const group = [...(this.#groups.get(groupOf(subject)) ?? [])];
    return group.reduce((highest, { from }) => Math.max(highest, from - 1), revision);
  }

  /**
   * Adds a watcher to a broadcast. The store must have reached `revision`. A new broadcast starts
   * no later than the revision after it, so that other watchers can join.
   */
  join(watcher: Watcher, revision: number): void {
    const name = groupOf(watcher);
    const group = this.#groups.get(name) ?? new Set();
    const { nextRevision } = watcher;
    let nearest: Broadcast | undefined;
    for (const each of nextRevision < this.compactRevision ? [] : group) {
      if (each.from <= nextRevision && each.from > (nearest?.from ?? 0)) nearest = each;
    }
    if (nearest === undefined) {
      nearest = new Broadcast(this.#client, name, watcher, revision);
      if (group.size === 0) this.#groupsByToken.add(tokenIn(name), 1);
      this.#groups.set(name, group.add(nearest));
      void nearest.run(this);
    }
    nearest.add(watcher);
  }

  leave(watcher: Watcher): void {
    const { broadcast } = watcher;
    watcher.broadcast = undefined;
    broadcast?.watchers.delete(watcher);
    if (broadcast?.watchers.size === 0) this.#dissolve(broadcast);
  }

  /**
   * Removes the watchers of a closed stream, in slices: thousands in one turn of the event loop
   * would delay other clients.
   */
  leaveSoon(watchers: Iterable<Watcher>): void {
    const wasIdle = this.#leaving.length === 0;
    for (const watcher of watchers) this.#leaving.push(watcher);
    const slice = (): void => {
      for (const watcher of this.#leaving.splice(-LEAVES_PER_TURN)) this.leave(watcher);
      if (this.#leaving.length > 0) setImmediate(slice);
    };
    if (wasIdle && this.#leaving.length > 0) setImmediate(slice);
  }

  close(): void {
    this.#timer.stop();
  }

  delivered(broadcast: Broadcast, { response }: Update): void {
    const { watchers, from, nextRevision } = broadcast;
    if (watchers.size === 0) return;
    if (response.events.length > 0) this.eventsCoalesced += watchers.size - 1;
    for (const other of this.#groups.get(broadcast.group)!) {
      if (other === broadcast || other.from > nextRevision || from > other.nextRevision) continue;
      // The two broadcasts will deliver the same events from now on, so they are merged.
      for (const watcher of this.#dissolve(broadcast)) other.add(watcher);
      return;
    }
  }

  ended(broadcast: Broadcast, cause: api.WatchResponse | StatusError): void {
    // A member cancels for a compaction without a reason. The client's `Watch` reports a restore in
    // the same form, but with a reason.
    const isRestore =
      "cancelReason" in cause && cause.compactRevision > 0 && cause.cancelReason !== "";
    if (isRestore) this.compactRevision = 0;
    for (const watcher of this.#dissolve(broadcast)) {
      if (cause instanceof StatusError) watcher.sink.failed(cause);
      else if (isRestore) watcher.sink.canceled(watcher, cause);
      else if (cause.created && needsSignIn(cause.cancelReason, watcher.token)) {
        // Only the client can get a new token. It does so when it opens its stream again.
        watcher.sink.failed(
          new StatusError(CODE.unavailable, "grpc-proxy: the token is too old to resume the watch"),
        );
      } else if (cause.compactRevision > 0 && watcher.nextRevision >= cause.compactRevision) {
        this.join(watcher, cause.compactRevision);
      } else watcher.sink.canceled(watcher, cause);
    }
  }

  /** Ends a broadcast, and returns its watchers. */
  #dissolve(broadcast: Broadcast): Watcher[] {
    broadcast.close();
    const group = this.#groups.get(broadcast.group);
    group?.delete(broadcast);
    if (group?.size === 0) {
      this.#groups.delete(broadcast.group);
      this.#groupsByToken.add(tokenIn(broadcast.group), -1);
    }
    const watchers = [...broadcast.watchers];
    broadcast.watchers.clear();
    for (const watcher of watchers) watcher.broadcast = undefined;
    return watchers;
  }

  #tick(): void {
    let tick = this.#ticks++;
    for (const group of this.#groups.values()) {
      if (tick++ % REFRESH_TICKS !== 0 && group.size === 1) continue;
      for (const broadcast of group) void broadcast.sync();
    }
  }
}

function tokenIn(group: string): string {
  return group.slice(0, group.indexOf("\n"));
}

function groupOf({ token, request: { key, rangeEnd } }: Subject): string {
  return `${token}\n${key.length} ${bytesToKey(key)}${bytesToKey(rangeEnd)}`;
}
