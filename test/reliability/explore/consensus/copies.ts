/**
 * The network keeps a copy of each message of a story's `copied` types, delivered or not. The
 * budget pays when a copy arrives, so the search need not branch on which ones will be late.
 */
import { cached } from "../values.ts";
import type { Delivery } from "./machine.ts";

/** A set of messages, with one bit for each. */
export type Copies = bigint;

export const NO_COPIES: Copies = 0n;

const bits = new Map<Delivery, Copies>();
const lists = new Map<Copies, readonly Delivery[]>();

/** The messages must be interned. */
export function copiesOf(sent: readonly Delivery[]): Copies {
  let copies = NO_COPIES;
  for (const one of sent) copies |= cached(bits, one, () => 1n << BigInt(bits.size));
  return copies;
}

export function messagesIn(copies: Copies): readonly Delivery[] {
  return cached(lists, copies, () => [...bits].flatMap(([one, bit]) => (copies & bit ? one : [])));
}

/**
 * Whether each choice of up to `count` of `copies` lies within one of `others`.
 *
 * If so, a state reaches nothing new beside states that differ from it only in having `others`:
 * 1. A trace from it delivers at most `count` of the copies that it has now.
 * 2. A copy has no effect until it arrives, and no step removes one.
 * So the same trace is possible from the state that has those copies too.
 */
export function isEachChoiceIn(others: readonly Copies[], copies: Copies, count: number): boolean {
  if (others.length === 0) return false;
  if (count === 0 || others.some((other) => (other & copies) === copies)) return true;
  if (count === 1) return (others.reduce((all, other) => all | other) & copies) === copies;
  for (let rest = copies; rest !== NO_COPIES; rest &= rest - 1n) {
    const lowest = rest & -rest;
    const having = others.filter((other) => other & lowest);
    if (!isEachChoiceIn(having, rest, count - 1)) return false;
  }
  return true;
}
