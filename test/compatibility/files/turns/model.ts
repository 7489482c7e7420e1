/** What a store must hold after a history. It shares no code with quord. */

export interface Put {
  readonly key: string;
  readonly value: Uint8Array;
  /** 0 for none. */
  readonly lease: bigint;
}

export interface Pair extends Put {
  readonly createRevision: bigint;
  readonly modRevision: bigint;
  readonly version: bigint;
}

/** Puts and deletes are one transaction each. The requests for leases or roles run concurrently. */
export type Step =
  | { readonly kind: "put"; readonly puts: readonly Put[] }
  | { readonly kind: "delete"; readonly keys: readonly string[] }
  | { readonly kind: "deleteRange"; readonly from: string; readonly to: string }
  | { readonly kind: "compact"; readonly revision: bigint; readonly physical: boolean }
  | { readonly kind: "grant"; readonly ids: readonly bigint[] }
  // At most one of these leases has keys, or the order of the revisions would be open.
  | { readonly kind: "revoke"; readonly ids: readonly bigint[] }
  | { readonly kind: "addRoles"; readonly names: readonly string[] }
  | { readonly kind: "permit"; readonly names: readonly string[]; readonly key: string }
  | { readonly kind: "deleteRoles"; readonly names: readonly string[] };

export class Model {
  revision = 1n;
  /** 0 before the first compaction. */
  compactedRevision = 0n;
  /** By key, in the order of their last puts, which is their order in the file. */
  readonly pairs = new Map<string, Pair>();
  /** The keys of each lease. */
  readonly leases = new Map<bigint, Set<string>>();
  /** The keys that each role may read. */
  readonly roles = new Map<string, Set<string>>();
  /** What each change since the compacted revision has replaced, oldest first. */
  #undoLog: { revision: bigint; key: string; previous: Pair | undefined }[] = [];

  apply(step: Step): void {
    switch (step.kind) {
      case "put":
        return this.#put(step.puts);
      case "delete":
        return this.#delete(step.keys);
      case "deleteRange":
        return this.#delete([...this.pairs.keys()].filter((k) => step.from <= k && k < step.to));
      case "compact":
        this.compactedRevision = step.revision;
        this.#undoLog = this.#undoLog.filter(({ revision }) => revision > step.revision);
        return;
      case "grant":
        return step.ids.forEach((id) => this.leases.set(id, new Set()));
      case "revoke":
        return step.ids.forEach((id) => this.#revoke(id));
      case "addRoles":
        return step.names.forEach((name) => this.roles.set(name, new Set()));
      case "permit":
        return step.names.forEach((name) => this.roles.get(name)!.add(step.key));
      case "deleteRoles":
        return step.names.forEach((name) => this.roles.delete(name));
    }
  }

  /** The pairs at a revision that is not compacted, in the order of their keys. */
  pairsAt(revision: bigint): Pair[] {
    const pairs = new Map(this.pairs);
    const later = this.#undoLog.filter((change) => change.revision > revision);
    for (const { key, previous } of later.toReversed()) {
      if (previous === undefined) pairs.delete(key);
      else pairs.set(key, previous);
    }
    return [...pairs.keys()].toSorted().map((key) => pairs.get(key)!);
  }

  #put(puts: readonly Put[]): void {
    const modRevision = ++this.revision;
    for (const { key, value, lease } of puts) {
      const previous = this.#remove(key);
      const createRevision = previous?.createRevision ?? modRevision;
      const version = (previous?.version ?? 0n) + 1n;
      this.pairs.set(key, { key, value, lease, createRevision, modRevision, version });
      this.leases.get(lease)?.add(key);
    }
  }

  /** All these keys must exist. */
  #delete(keys: readonly string[]): void {
    if (keys.length > 0) this.revision++;
    for (const key of keys) this.#remove(key);
  }

  #revoke(id: bigint): void {
    this.#delete([...this.leases.get(id)!]);
    this.leases.delete(id);
  }

  #remove(key: string): Pair | undefined {
    const previous = this.pairs.get(key);
    this.#undoLog.push({ revision: this.revision, key, previous });
    this.pairs.delete(key);
    if (previous !== undefined) this.leases.get(previous.lease)?.delete(key);
    return previous;
  }
}
