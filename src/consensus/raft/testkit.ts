import { EMPTY_BYTES } from "../../common/base/index.ts";
import { decodeConfChange } from "../../wire/proto/index.ts";
import type { RaftConfig } from "./config.ts";
import { MemoryStorage } from "./memory-storage.ts";
import { RawNode, type Ready } from "./raw-node.ts";
import { EMPTY_CONF_STATE } from "./storage.ts";
import {
  CONF_CHANGE_TYPE,
  type ConfState,
  ENTRY_TYPE,
  type Entry,
  type HardState,
  isLocalTarget,
  MESSAGE_TYPE,
  type Message,
} from "./types.ts";

/** The options that `server/data-dir/raft-node.ts` gives every member. */
const MODE = {
  asyncStorageWrites: true,
  stepDownOnRemoval: true,
  acknowledgesOnlySent: true,
  repeatsProbesEmpty: true,
  checkQuorum: true,
} as const;

type HostConfig = Omit<RaftConfig, "storage" | "applied" | keyof typeof MODE>;

interface Write {
  readonly ready: Ready;
  readonly responses: readonly Message[];
  isInMemory: boolean;
}

/**
 * Drives a node as `member/raft-loop.ts` does. The test decides when each write and each apply
 * ends. Raft's storage gets entries before the disk has them, unless they wait for a snapshot.
 */
export class Host {
  node!: RawNode;
  /** What a crash leaves. */
  readonly disk: MemoryStorage;
  readonly #config: HostConfig;
  #memory!: MemoryStorage;
  #writes: Write[] = [];
  #applies: Message[] = [];
  /** The last hard state that was written. It reaches the disk with the next sync. */
  #hardState: HardState | undefined;
  /** The configuration after each change that was applied since the start. */
  #changes: { readonly index: number; readonly confState: ConfState }[] = [];

  constructor(config: HostConfig, disk: MemoryStorage) {
    this.#config = config;
    this.disk = disk;
    this.restart();
  }

  get hasWork(): boolean {
    return this.node.hasReady || this.#writes.length > 0 || this.#applies.length > 0;
  }

  /** Begins the work of a Ready. The result has only the messages that leave at once. */
  takeReady(): Ready {
    const ready = this.node.ready();
    for (const m of ready.messages) {
      if (m.type === MESSAGE_TYPE.storageApply) this.#applies.push(m);
      if (m.type === MESSAGE_TYPE.storageAppend)
        this.#writes.push({ ready, responses: m.responses, isInMemory: false });
    }
    this.#fillMemory();
    return { ...ready, messages: ready.messages.filter(({ to }) => !isLocalTarget(to)) };
  }

  /** Ends the oldest write, if there is one, and returns the messages that have waited for it. */
  endWrite(): Message[] {
    const write = this.#writes.shift();
    if (write === undefined) return [];
    const { ready, responses, isInMemory } = write;
    if (!isInMemory) append(this.#memory, ready);
    this.#fillMemory();
    append(this.disk, ready);
    this.#hardState = ready.hardState ?? this.#hardState;
    const isSynced = ready.mustSync || ready.snapshot !== undefined;
    if (isSynced && this.#hardState !== undefined) this.disk.setHardState(this.#hardState);
    for (const m of responses) if (m.to === this.#config.id) this.node.step(m);
    return responses.filter(({ to }) => to !== this.#config.id);
  }

  /** Ends the oldest apply, if there is one, and returns its entries. */
  endApply(): readonly Entry[] {
    const apply = this.#applies.shift();
    for (const entry of apply?.entries.filter(isChange) ?? []) this.#applyChange(entry);
    for (const m of apply?.responses ?? []) this.node.step(m);
    return apply?.entries ?? [];
  }

  /** Takes a snapshot that is not ahead of the durable log, and keeps `kept` entries before it. */
  compact(kept: number): void {
    const commit = this.disk.initialState().hardState?.commit ?? 0;
    const index = Math.min(this.node.status().applied, commit);
    const since = this.disk.snapshot().meta.index;
    const change = this.#changes.findLast((one) => one.index > since && one.index <= index);
    if (this.node.restoringIndex > 0) return;
    this.disk.createSnapshot(index, change?.confState, EMPTY_BYTES);
    this.#memory.createSnapshot(index, change?.confState, EMPTY_BYTES);
    this.#memory.compact(index - kept);
  }

  /** Starts from the disk. Of the unfinished writes, it has at most the first `torn` entries. */
  restart(torn: number = 0): void {
    const { disk } = this;
    const oldest = this.#writes[0]?.ready;
    if (oldest && oldest.snapshot === undefined) disk.append(oldest.entries.slice(0, torn));
    this.#writes = [];
    this.#applies = [];
    this.#changes = [];
    commitEarlierChanges(disk);
    this.#hardState = disk.initialState().hardState;
    this.#memory = new MemoryStorage();
    const snapshot = disk.snapshot();
    append(this.#memory, { snapshot, entries: entriesOf(disk) });
    if (this.#hardState !== undefined) this.#memory.setHardState(this.#hardState);
    const applied = snapshot.meta.index;
    this.node = new RawNode({ ...this.#config, ...MODE, storage: this.#memory, applied });
    this.node.applyUnstable(true);
  }

  /** As in `member/writes/applier.ts`, a snapshot overrides the changes that still wait. */
  #applyChange(entry: Entry): void {
    const { applied, configuration } = this.node.status();
    if (entry.index <= Math.max(applied, this.node.restoringIndex)) return;
    if (isRefused(entry, configuration.voters.incoming)) return;
    const confState = this.node.applyConfChange(decodeConfChange(entry.data));
    this.#changes.push({ index: entry.index, confState });
  }

  #fillMemory(): void {
    for (const write of this.#writes) {
      if (write.ready.snapshot !== undefined) return;
      if (!write.isInMemory) append(this.#memory, write.ready);
      write.isInMemory = true;
    }
  }
}

export function isChange({ type }: Entry): boolean {
  return type !== ENTRY_TYPE.normal;
}

/** The last two voters stay, since one lost message could leave the last one without a quorum. */
export function isRefused({ data }: Entry, voters: readonly bigint[]): boolean {
  const { type, nodeId } = decodeConfChange(data);
  return type !== CONF_CHANGE_TYPE.addNode && voters.includes(nodeId) && voters.length <= 2;
}

/** A change in a log proves that the one before it is committed, see `storage/wal/changes.ts`. */
function commitEarlierChanges(disk: MemoryStorage): void {
  const commit = entriesOf(disk).filter(isChange).at(-2)?.index ?? 0;
  const { hardState = { term: 0, vote: 0n, commit: 0 } } = disk.initialState();
  if (commit > hardState.commit) disk.setHardState({ ...hardState, commit });
}

/** The ids of a group of this size. */
export function ids(size: number): bigint[] {
  return Array.from({ length: size }, (_, i) => BigInt(i + 1));
}

/** The disk of a voter in a new group of this size. */
export function newDisk(size: number): MemoryStorage {
  const disk = new MemoryStorage();
  const confState = { ...EMPTY_CONF_STATE, voters: ids(size) };
  disk.applySnapshot({ meta: { index: 0, term: 0, confState }, data: EMPTY_BYTES });
  return disk;
}

export function entriesOf(storage: MemoryStorage): Entry[] {
  const { firstIndex: from, lastIndex } = storage;
  return from > lastIndex ? [] : storage.entries({ from, to: lastIndex + 1, bytesMax: Infinity })!;
}

function append(
  to: MemoryStorage,
  { snapshot, entries }: Pick<Ready, "snapshot" | "entries">,
): void {
  if (snapshot !== undefined) to.applySnapshot(snapshot);
  to.append(entries);
}
