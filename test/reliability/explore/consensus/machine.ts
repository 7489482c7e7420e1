/**
 * One member: the production raft, applier and WAL, joined as `raft-loop.ts` and `log-writer.ts`
 * join them. Those two keep their state in promises, which cannot be copied, so here the writes and
 * the committed entries wait in two arrays.
 */
import assert from "node:assert/strict";
import { EMPTY_BYTES } from "../../../../src/common/base/index.ts";
import { isQuorumWith } from "../../../../src/consensus/member/reads/pair-quorum.ts";
import {
  type Entry,
  MESSAGE_TYPE,
  type Message,
  message,
  type RawNode,
  type Ready,
  type SnapshotMeta,
} from "../../../../src/consensus/raft/index.ts";
import { LOCAL_APPEND } from "../../../../src/consensus/raft/types.ts";
import { newNode } from "../../../../src/server/data-dir/raft-node.ts";
import { type Change, confStateOf, writeChange } from "../../../../src/state/cluster/index.ts";
import type { LogBatch } from "../../../../src/storage/disk/index.ts";
import { intern } from "../values.ts";
import { apply, type Database, internEntry, isChange } from "./database.ts";
import { ArrayStorage } from "./storage.ts";
import type { Event } from "./stories.ts";
import { reopen, type Wal, type WalCall, write } from "./wal.ts";

export interface Settings {
  readonly id: bigint;
  readonly preVote: boolean;
  /** If set, each synced write waits for the input `write`. Otherwise it ends at once. */
  readonly hasSlowDisk: boolean;
  /** If set, each committed entry waits for the input `apply`. */
  readonly hasSlowApplier: boolean;
}

export interface Disk {
  readonly wal: Wal;
  readonly stored: Database;
}

/** A message. That of a snapshot comes with its database. */
export interface Delivery {
  readonly kind: "receive";
  readonly message: Message;
  readonly database: Database | undefined;
}

export type Input =
  | Delivery
  | { readonly kind: "found"; readonly additions: readonly Change[] }
  | { readonly kind: "change"; readonly change: Change }
  /** `needed` is the last index that any member has applied when the read begins. */
  | { readonly kind: "read"; readonly needed: number }
  | { readonly kind: "put" | "heartbeat" | "campaign" | "compact" | "write" | "apply" }
  /** Ends the preparation of a story: commits the database, and makes its slow parts slow. */
  | { readonly kind: "begin"; readonly settings: Settings };

export interface Effects {
  readonly sent: Delivery[];
  readonly events: Event[];
  /** All that a crash during the input's writes can leave. */
  readonly torn: Disk[];
}

interface Write {
  readonly batch: LogBatch;
  readonly snapshot: SnapshotMeta | undefined;
  readonly responses: readonly Message[];
}

/** What `newNode` reads of a server's configuration. No clock ticks here. */
const BOOT = {
  config: { electionMs: 1000, tickMs: 100 },
  logger: { named: () => ({ isOn: () => false }) },
};
const BEAT = message({ type: MESSAGE_TYPE.beat, from: LOCAL_APPEND, to: 0n });

export class Machine {
  settings: Settings;
  readonly storage: ArrayStorage;
  readonly node: RawNode;
  wal: Wal;
  database: Database;
  /** The database file has at least this. A crash chooses how much more. */
  stored: Database;
  /** The database of a snapshot that raft has accepted, until it is installed. */
  received: Database | undefined;
  readonly writes: Write[] = [];
  readonly committed: { readonly entry: Entry; readonly responses: readonly Message[] }[] = [];
  effects: Effects = { sent: [], events: [], torn: [] };

  constructor(settings: Settings, { wal, stored }: Disk) {
    this.settings = settings;
    this.wal = wal;
    this.database = stored;
    this.stored = stored;
    this.storage = new ArrayStorage(wal, stored);
    const log = { storage: this.storage, snapshotIndex: wal.snapshot.index };
    const config = { ...BOOT.config, preVote: settings.preVote };
    const args = [settings.id, log, { ...BOOT, config }, { random: () => 0 }];
    this.node = newNode(...(args as Parameters<typeof newNode>));
    this.node.applyUnstable(true);
  }

  /** Takes an input, and does all the work that need not wait. Throws if an assertion fails. */
  async run(input: Input | undefined): Promise<Effects> {
    const { node } = this;
    this.effects = { sent: [], events: [], torn: [] };
    if (input !== undefined) await this.take(input);
    const { hasSlowDisk, hasSlowApplier } = this.settings;
    for (;;) {
      if (node.hasReady) this.handle(node.ready());
      else if (this.committed.length > 0 && !hasSlowApplier) await this.applyNext();
      else if (this.canWrite && !(hasSlowDisk && isSynced(this.writes[0]!))) await this.writeNext();
      else break;
    }
    // A leader now sends heartbeats that are lost. That resets which commit index it has sent to
    // whom, in which many states would otherwise differ.
    node.step(BEAT);
    node.ready();
    return this.effects;
  }

  /** A snapshot is installed after the entries that wait in the applier. */
  get canWrite(): boolean {
    const [next] = this.writes;
    return next !== undefined && (next.snapshot === undefined || this.committed.length === 0);
  }

  /** All that a crash can leave now. */
  disks(): Disk[] {
    return this.databaseFiles().map((stored) => ({ wal: reopen(this.wal), stored }));
  }

  /** The file may have been committed after any change of the members that the WAL has. */
  private databaseFiles(): Database[] {
    const files = [this.stored];
    for (let one = this.logged(); one !== this.stored; one = one.previous!) {
      if (isChange(one.entries.at(-1)!)) files.push(one);
    }
    return files;
  }

  /** The latest database that may be committed, since the file never gets ahead of the WAL. */
  private logged(database: Database = this.database): Database {
    const isLogged =
      database === this.stored || this.wal.entries.includes(database.entries.at(-1)!);
    return isLogged ? database : this.logged(database.previous!);
  }

  private async take(input: Input): Promise<unknown> {
    const { node } = this;
    switch (input.kind) {
      case "receive":
        return this.receive(input);
      case "found":
        return node.bootstrap(
          input.additions.map((one) => ({ id: one.id, context: writeChange(one).context })),
        );
      case "change":
        return node.proposeConfChange({ id: 0n, ...writeChange(input.change) });
      case "read":
        return node.readIndex(Uint8Array.of(input.needed));
      case "put":
        return node.propose([Uint8Array.of(Number(this.settings.id))]);
      case "heartbeat":
        // A snapshot that is still unanswered has timed out.
        for (const id of node.status().progress.keys()) node.reportSnapshot(id, "failed");
        return node.step(BEAT);
      case "campaign":
        return node.campaign();
      case "compact":
        this.stored = this.logged();
        await this.call({ kind: "save", meta: metaOf(this.stored) });
        return this.storage.compact(metaOf(this.stored));
      case "write":
        return this.writeNext();
      case "apply":
        return this.applyNext();
      case "begin":
        this.settings = input.settings;
        this.stored = this.logged();
        return undefined;
    }
  }

  private receive({ message: m, database }: Delivery): void {
    const { node } = this;
    // The transport refuses removed members, and a second snapshot during an installation.
    if (this.database.roster.removedIds.includes(m.from)) return;
    if (database !== undefined && this.received !== undefined) return;
    const status = node.status();
    const { id, term, commit } = status;
    if (m.type === MESSAGE_TYPE.readIndex && isQuorumWith(m.from, status, node.log)) {
      this.effects.events.push("read by a pair");
      const type = MESSAGE_TYPE.readIndexResp;
      this.send(message({ type, from: id, to: m.from, term, index: commit, entries: m.entries }));
      return;
    }
    if ((m.type === MESSAGE_TYPE.preVote || m.type === MESSAGE_TYPE.vote) && m.term > term) {
      // The election timeout has passed here too. Before that, the request is as good as lost.
      node.stepDown();
      node.forgetLeader();
    }
    node.step(m);
    if (database === undefined || node.restoringIndex === 0) return;
    this.received = database;
    if (this.committed.some(({ entry }) => isChange(entry)))
      this.effects.events.push("snapshot over a waiting change");
  }

  private handle(ready: Ready): void {
    for (const m of ready.messages) {
      if (m.type === MESSAGE_TYPE.storageAppend) this.queueWrite(ready, m);
      else if (m.type === MESSAGE_TYPE.storageApply) this.queueCommitted(m);
      else if (m.type === MESSAGE_TYPE.snap) this.sendSnapshot(m);
      else this.send(m);
    }
    if (ready.softState?.role === "leader") this.effects.events.push("new leader");
    for (const { index, context } of ready.readStates) {
      const needed = context[0]!;
      assert(index >= needed, `it gets the read index ${index}, but ${needed} was applied before`);
      const isLearner = this.node.status().configuration.learners.includes(this.settings.id);
      this.effects.events.push(isLearner ? "read on a replica" : "read on a voter");
    }
  }

  private send(m: Message, database?: Database): void {
    if (m.to === this.settings.id) this.node.step(m);
    else this.effects.sent.push(intern({ kind: "receive", message: interned(m), database }));
  }

  /** As in `sent-snapshots.ts`, the snapshot is the newest commit of the database file. */
  private sendSnapshot(m: Message): void {
    this.stored = this.logged();
    this.send({ ...m, snapshot: { meta: metaOf(this.stored), data: EMPTY_BYTES } }, this.stored);
  }

  private queueCommitted({ entries, responses }: Message): void {
    for (const entry of entries) {
      const isLast = entry === entries.at(-1);
      this.committed.push({
        entry: internEntry(entry),
        responses: isLast ? responses.map(interned) : [],
      });
    }
  }

  private async applyNext(): Promise<void> {
    const { entry, responses } = this.committed.shift()!;
    this.database = await apply(this.database, entry, this.node);
    for (const m of responses) this.send(m);
  }

  private queueWrite({ hardState, mustSync, snapshot }: Ready, request: Message): void {
    const entries = request.entries.map(internEntry);
    const responses = request.responses.map(interned);
    // An answer that waits already is lost, or repeated appends would make the queue endless.
    const isWaiting = (m: Message): boolean => this.writes.some((one) => one.responses.includes(m));
    if (hardState === undefined && entries.length === 0 && responses.every(isWaiting)) return;
    const batch = { hardState, entries, mustSync };
    this.writes.push({ batch, snapshot: snapshot?.meta, responses });
    if (entries.filter(isChange).length > 1) this.effects.events.push("two changes in one append");
    if (this.received !== undefined) return;
    if (entries.some(({ index }) => index <= this.storage.lastIndex))
      this.effects.events.push("replaced entry");
    this.storage.append(entries);
  }

  private async writeNext(): Promise<void> {
    const { batch, snapshot, responses } = this.writes[0]!;
    if (snapshot !== undefined) await this.install(snapshot, batch);
    this.writes.shift();
    if (batch.mustSync || batch.hardState !== undefined) await this.call({ kind: "append", batch });
    for (const m of responses) this.send(m);
  }

  private async install(meta: SnapshotMeta, { hardState }: LogBatch): Promise<void> {
    this.stored = this.logged();
    await this.call({ kind: "install", meta, hardState: hardState! });
    this.database = this.received!;
    this.stored = this.received!;
    this.received = undefined;
    this.storage.replaceWith(meta);
    for (const { batch } of this.writes) this.storage.append(batch.entries);
    this.effects.events.push("installed snapshot");
  }

  private async call(call: WalCall): Promise<void> {
    const written = await write(this.wal, call);
    if (written.prefixes.length > 0) this.effects.torn.push(...this.disks());
    for (const wal of written.prefixes) {
      // A start completes an installation that the WAL has committed.
      const isInstalled = call.kind === "install" && wal.snapshot.index === call.meta.index;
      const files = isInstalled ? [this.received!] : this.databaseFiles();
      for (const stored of files) this.effects.torn.push({ wal, stored });
    }
    this.wal = written.wal;
  }
}

const isSynced = ({ batch, snapshot }: Write): boolean => batch.mustSync || snapshot !== undefined;

function interned(m: Message): Message {
  return intern({ ...m, entries: m.entries.map(internEntry) });
}

function metaOf({ entries, roster }: Database): SnapshotMeta {
  const { index, term } = entries.at(-1)!;
  return { index, term, confState: confStateOf(roster.members) };
}
