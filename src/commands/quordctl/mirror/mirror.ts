/**
 * `make-mirror` works in sessions. A session compares both clusters, and then follows the source's
 * changes until a stream to either one breaks. Nothing is stored on disk. `side.ts` has the calls,
 * `comparison.ts` the walk, `writer.ts` the writes, and `identity.ts` tells clusters apart. Without
 * `--prune`, clients may write to the copy, so `copied.ts` and `unanswered.ts` keep the process
 * from writing a change twice.
 */
import { setMaxListeners } from "node:events";
import { quoteBytes, RepeatedFailures } from "../../../common/base/index.ts";
import { badArgs, EXIT, Exit } from "../../../common/command-line/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import { type api, fail } from "../../../wire/proto/index.ts";
import { kv, pipelined } from "../../../client/core/index.ts";
import { Batch, type Change, effectOf, isSkipped, renamed, type Settings } from "./changes.ts";
import { Comparison, hasData } from "./comparison.ts";
import { CopiedChanges } from "./copied.ts";
import { covers, isOneStore, SeenHistory } from "./identity.ts";
import { readAhead } from "./read-ahead.ts";
import { Interruption, type NextResponse, Refusal, Side, unless } from "./side.ts";
import { SingleRevision } from "./single-revision.ts";
import type { UnansweredWrite } from "./unanswered.ts";
import { Writer } from "./writer.ts";

/** The pause between two sessions. */
const RETRY_MS = 500;
/** The transactions that a comparison has under way at a time. */
const WRITES_MAX = 8;
/** A larger revision is copied in several transactions. */
const REVISION_BYTES_MAX = 16 << 20;
/** Changes of the source that wait in memory, as during a comparison. */
const AHEAD_BYTES_MAX = 64 << 20;

interface Session {
  readonly source: Side;
  readonly destination: Side;
  readonly writer: Writer;
  /** The revision of the source at the start. */
  readonly revision: number;
  /** Whether the user may read the copies. */
  readonly isReadable: boolean;
  /** Whether the source's range lies inside that of the copies, in one cluster. */
  readonly isNested: boolean;
}

/** The source's revisions at which a comparison has read. They differ only after a compaction. */
interface Compared {
  readonly first: number;
  readonly last: number;
}

const NOT_COMPARED: Compared = { first: 0, last: 0 };

/** Copies the keys of one cluster to another, and keeps the copy current. */
export class Mirror {
  /** The keys of the first comparison, and the changes that were written after it. */
  total = 0;
  readonly #settings: Settings;
  readonly #say: (line: string) => void;
  readonly #seen = new SeenHistory();
  /** Undefined with `prunes`, which undoes every difference. */
  readonly #copied: CopiedChanges | undefined;
  readonly #unanswered = new Set<UnansweredWrite>();
  readonly #failures = new RepeatedFailures();
  readonly #single = new SingleRevision();
  /**
   * The deletions up to this revision of the source are copied. Without `prunes`, a comparison
   * deletes nothing, so the next session takes the later ones from the history.
   */
  #deletedUpTo: number | undefined;
  /**
   * A restored source uses revisions from before `--rev` again, for new changes. So the older keys
   * are known by having at most this revision only until all are in `#copied`. Then it is 0.
   */
  #skipsUpTo: number;
  /** Whether a session has come as far as following. */
  #hasFollowed = false;

  /** `say` gets lines for the operator, which may contain a server's text. */
  constructor(settings: Settings, say: (line: string) => void) {
    this.#settings = settings;
    this.#say = say;
    this.#copied = settings.prunes ? undefined : new CopiedChanges();
    this.#deletedUpTo = settings.afterRevision || undefined;
    this.#skipsUpTo = settings.afterRevision;
  }

  /** Outlasts all outages, and resolves only with `isOnce`. Rejects with `Exit`. */
  async run(): Promise<void> {
    for (; ; await sleep(RETRY_MS)) {
      const ending = new AbortController();
      // Each call under way listens to the signal.
      setMaxListeners(0, ending.signal);
      try {
        return await this.#runSession(await this.#begin(ending));
      } catch (error) {
        if (error instanceof Refusal) {
          this.#say(`the ${error.side} has refused a call`);
          const status = error.status.is("authFailed") ? EXIT.badConnection : EXIT.error;
          throw new Exit(status, error.message);
        }
        if (!(error instanceof Interruption)) throw error;
        if (this.#failures.isNew(error)) this.#say(error.message);
      } finally {
        ending.abort();
        this.#seen.noteEndOfSession();
      }
    }
  }

  /** The streams open before anything is read, so that a restore after a read always breaks one. */
  async #begin(ending: AbortController): Promise<Session> {
    const { prunes, isOnce } = this.#settings;
    const source = new Side("source", this.#settings.source, ending);
    const destination = new Side("destination", this.#settings.destination, ending);
    await Promise.all([source.endSessionWithStream(), destination.endSessionWithStream()]);
    const revision = await source.revision();
    await this.#recognize(source, revision);
    const count = destination.call(kv.range, { ...destination.range, countOnly: true });
    const copies = await unless("permissionDenied", count);
    if (prunes && copies === undefined)
      throw new Exit(EXIT.error, "permission denied: --prune has to read the destination's prefix");
    const overlaps = covers(source, destination) || covers(destination, source);
    const isNested = overlaps && (await isOneStore(source, destination));
    if (isNested && covers(source, destination))
      badArgs("the mirror would copy a range into itself: choose a --dest-prefix outside --prefix");
    if (isNested && prunes)
      badArgs("--prune would delete the source's own keys: choose another --dest-prefix");
    const writer = new Writer(destination, {
      settings: this.#settings,
      revision: copies?.header.revision,
      copied: this.#copied,
      unanswered: this.#unanswered,
      onSpared: (key) => this.#say(`left ${quoteBytes(key)} alone: it has a lease in the copy`),
    });
    if (isOnce && this.#unanswered.size > 0)
      this.#say("a write that got no answer may still be applied");
    await writer.finishUnanswered();
    if (prunes && !isOnce) await writer.watch();
    return { source, destination, writer, revision, isReadable: copies !== undefined, isNested };
  }

  async #recognize(source: Side, revision: number): Promise<void> {
    const evidence = await this.#seen.continueWith(source, revision);
    if (evidence === undefined) return;
    const what = `the source was replaced or restored: ${evidence}`;
    if (this.#settings.prunes)
      refuseToPrune(what, "If the source has the right keys, start the mirror again");
    this.#say(what);
    this.#skipsUpTo = 0;
    this.#deletedUpTo = undefined;
  }

  async #runSession(session: Session): Promise<void> {
    const { isOnce, prunes } = this.#settings;
    if (prunes || this.#deletedUpTo === undefined) this.#deletedUpTo = session.revision;
    if (isOnce) {
      await this.#compare(session);
      return;
    }
    // The watch opens first, because a compaction does not end a watch that has kept up.
    const next = await this.#watch(session.source, this.#deletedUpTo + 1);
    const compares = this.#skipsUpTo === 0 || this.#hasFollowed;
    const compared = compares ? await this.#compare(session) : NOT_COMPARED;
    if (!compares) session.source.inBackground(() => this.#noteSkipped(session));
    this.#hasFollowed = true;
    if (this.#failures.end()) this.#say("following the source");
    session.destination.inBackground(async () => {
      await session.writer.disturbed;
      throw new Interruption("another write has reached the copy; comparing again");
    });
    await this.#follow(session, next, compared);
  }

  /**
   * Reads the keys from before `--rev`, while the changes are copied. Each page is of the present,
   * so that it does not bring back a key whose deletion was copied long before.
   */
  async #noteSkipped({ source, revision }: Session): Promise<void> {
    for await (const pair of source.pairs({ revision: 0 })) {
      if (pair.modRevision > this.#skipsUpTo || isSkipped(pair, this.#settings)) continue;
      this.#seen.note(pair);
      const key = renamed(pair.key, this.#settings);
      this.#copied?.addSkipped({ key, value: pair.value, revision: pair.modRevision });
    }
    this.#knowSkipped(revision);
  }

  /** Called after all keys were read at `revision` or later. `--rev` may still lie in the future. */
  #knowSkipped(revision: number): void {
    if (revision >= this.#skipsUpTo) this.#skipsUpTo = 0;
  }

  async #watch(source: Side, startRevision: number): Promise<NextResponse> {
    const next = await source.watch({ startRevision, prevKv: this.#settings.skipsLeased });
    return readAhead(next, AHEAD_BYTES_MAX);
  }

  async #compare(session: Session): Promise<Compared> {
    const { source, destination, revision, isReadable, isNested } = session;
    const settings = this.#settings;
    const at = { revision };
    // The values would cross the link twice. With `keysOnly`, etcd may leave out the lease.
    const firstPairs = source.pairs(at, { keysOnly: !settings.skipsLeased, limit: 1 });
    const mayDelete = settings.prunes && (await hasData(firstPairs, settings));
    const comparison = new Comparison(settings, {
      copied: this.#copied,
      skipsUpTo: this.#skipsUpTo,
      onOriginal: (pair) => this.#seen.note(pair),
    });
    const copies = isReadable ? destination.pairs({ revision: 0 }) : undefined;
    const write = async (changes: Change[]): Promise<number> => {
      if (!mayDelete && changes.some(({ value }) => value === undefined))
        refuseToPrune(
          "the source is empty",
          "Check --endpoints and --prefix, or delete the copies",
        );
      return session.writer.write(changes);
    };
    if (!this.#hasFollowed) this.total = 0;
    const batches = comparison.batches(source.pairs(at), copies);
    for await (const count of pipelined(batches, write, WRITES_MAX)) this.total += count;
    this.#knowSkipped(revision);
    const { equal, extra, tooOld, diverged, leased } = comparison;
    if (!this.#hasFollowed) this.total += equal + diverged;
    if (leased > 0 && !this.#hasFollowed) this.#say(`left out ${keys(leased)} with a lease`);
    if (extra > 0 && !isNested)
      this.#say(
        `the destination has ${keys(extra)} that the source lacks; ${this.#fateOfExtras()}`,
      );
    if (tooOld > 0 && isReadable)
      this.#say(`the copy differs in ${keys(tooOld)} from before --rev, which are left alone`);
    if (diverged > 0)
      this.#say(
        `the copy ${isReadable ? "differs" : "cannot be read, and may differ"} in ${keys(diverged)} that the source has not changed; a new start of the mirror overwrites such keys`,
      );
    const compared = { first: revision, last: at.revision };
    if (settings.isOnce) this.#single.check(compared, isReadable ? extra : undefined);
    return compared;
  }

  #fateOfExtras(): string {
    if (this.#settings.prunes) return "policies are not pruned";
    if (!this.#hasFollowed) return "--prune deletes such keys";
    return "missed deletions are copied now if the history has them, and --prune deletes the rest";
  }

  /** Copies each revision as one transaction. */
  async #follow(session: Session, watch: NextResponse, compared: Compared): Promise<never> {
    const { source, writer } = session;
    const batch = new Batch({ ops: this.#settings.opsMax, bytes: REVISION_BYTES_MAX });
    const flush = async (): Promise<void> => {
      const count = await writer.write(batch.take());
      this.total += count;
    };
    const examine = async (event: api.Event) =>
      [event.kv, await this.#changeOf(event, source, compared)] as const;
    let revision = 0;
    for (let next = watch; ;) {
      const { events, fragment, compactRevision } = await next();
      if (compactRevision > 0) {
        if (compared.first === 0 && revision === 0)
          throw new Exit(EXIT.error, fail("compacted").message);
        if (compactRevision > compared.first)
          throw new Interruption("the source has compacted changes before they were copied");
        next = await this.#watch(source, compactRevision);
      }
      for await (const [pair, change] of pipelined(events, examine)) {
        if (pair.modRevision > revision || batch.isFull) await flush();
        revision = pair.modRevision;
        this.#deletedUpTo = revision - 1;
        this.#seen.note(pair);
        if (change !== undefined) batch.add(change);
      }
      if (fragment || events.length === 0) continue;
      await flush();
      this.#deletedUpTo = revision;
    }
  }

  async #changeOf(event: api.Event, source: Side, compared: Compared): Promise<Change | undefined> {
    const settings = this.#settings;
    const effect = effectOf(event, settings);
    const { value, modRevision: revision } = event.kv;
    if (effect === "none" || (effect === "put" && revision <= compared.first)) return undefined;
    const key = renamed(event.kv.key, settings);
    const change = effect === "put" ? { key, value, revision } : { key, revision };
    if (revision > compared.last) return change;
    if (this.#copied?.has(change)) return undefined;
    // The key may have been written again, and the comparison may have copied that. With
    // `keysOnly`, etcd may leave out the lease.
    const request = { key: event.kv.key, keysOnly: !settings.skipsLeased };
    const [present] = (await source.call(kv.range, request)).kvs;
    if (effect === "put") return present?.modRevision === revision ? change : undefined;
    return present === undefined || isSkipped(present, settings) ? change : undefined;
  }
}

/** The status differs from that of other errors, so that a supervisor need not start it again. */
function refuseToPrune(cause: string, advice: string): never {
  throw new Exit(EXIT.invalidInput, `${cause}. Nothing is pruned. ${advice}`);
}

const keys = (count: number): string => (count === 1 ? "1 key" : `${count} keys`);
