import type { DataObject } from "../names.ts";
import { routeTo } from "./route.ts";
import { lastMsOf, type Timeline } from "../timeline.ts";

interface Boundary {
  readonly revision: number;
  readonly timeMs: number;
}

/** A period of a timeline in which the restore of any moment needs the same encryption keys. */
export interface KeyNeed {
  /** The ids of these keys, all of which are needed. `plain` stands for objects without one. */
  readonly keyIds: readonly string[];
  readonly from: Boundary;
  readonly to: Boundary;
}

/**
 * The keys needed along a timeline, in order. Where two periods overlap, the keys of either one
 * are enough.
 */
export function keyNeedsOf({ snapshots, segments, spans }: Timeline): KeyNeed[] {
  const needs: KeyNeed[] = [];
  for (const [at, snapshot] of snapshots.entries()) {
    const span = spans.findLast(({ first }) => first.index <= snapshot.index)!;
    const lastIndex = Math.min(snapshots[at + 1]?.index ?? Infinity, span.lastIndex);
    const log = routeTo(lastIndex, { snapshots: [snapshot], segments })!.segments;
    const ids = new Set<string>();
    let from = boundaryOf(snapshot);
    for (const object of [snapshot, ...log]) {
      const keyIds = [...ids.add(object.run.keyId ?? "plain")];
      if (needs.at(-1)?.keyIds.join() === keyIds.join()) from = needs.pop()!.from;
      needs.push({ keyIds, from, to: boundaryOf(object) });
      from = boundaryOf(object);
    }
  }
  return needs;
}

const boundaryOf = (object: DataObject): Boundary => ({
  revision: object.revision,
  timeMs: lastMsOf(object),
});
