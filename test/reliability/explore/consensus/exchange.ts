/**
 * An exchange is one step of the search. A member takes an input, and the messages that follow pass
 * within a group, in the order in which they are sent. Messages to other members are lost. So any
 * partition can begin or end between two steps, at no cost.
 */
import { MESSAGE_TYPE, messageName } from "../../../../src/wire/proto/index.ts";
import { canPay, type Kind } from "../search.ts";
import { type Copies, copiesOf, NO_COPIES } from "./copies.ts";
import { type Database, EMPTY_DATABASE, laterOf } from "./database.ts";
import { TWO_HISTORIES } from "./invariants.ts";
import type { Delivery, Disk, Input } from "./machine.ts";
import type { Member, Reaction } from "./member.ts";
import type { ConsensusStory, Event } from "./stories.ts";

/** One way in which a step can end. */
export interface Outcome {
  readonly group: readonly Member[];
  /** All that was applied in the group, also by a member that has crashed since. */
  readonly applied: Database;
  /** A message that arrives in a later step, or never. */
  readonly delayed: Delivery | undefined;
  /** All that was sent of the types that the story copies. */
  readonly copies: Copies;
  readonly text: string;
  readonly costs: readonly Kind[];
  readonly events: readonly Event[];
  readonly violation: string | undefined;
}

/** An exchange with more messages than this counts as a violation. */
const MESSAGES_MAX = 200;

export function beginning(group: readonly Member[], text: string, costs: readonly Kind[]): Outcome {
  const nothing = { applied: EMPTY_DATABASE, delayed: undefined, copies: NO_COPIES };
  return { group, ...nothing, text, costs, events: [], violation: undefined };
}

/**
 * Gives the input to the first of the group. The first outcome is that of the whole exchange. The
 * others end early: a member crashes in a write, a message is delayed, or the rest are lost.
 */
export async function exchange(
  start: Outcome,
  first: Input,
  { budget, copied }: Pick<ConsensusStory, "budget" | "copied">,
): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  const inputs = [first];
  let now = start;
  const receiverOf = (input: Input): Member | undefined =>
    input.kind === "receive" ? now.group.find(({ id }) => id === input.message.to) : now.group[0];
  // A campaign ends with its result. The new leader's appends are exchanges of their own.
  const passes = (one: Delivery): boolean =>
    receiverOf(one) !== undefined &&
    (first.kind !== "campaign" || one.message.type !== MESSAGE_TYPE.app);

  for (const [at, input] of inputs.entries()) {
    if (at > MESSAGES_MAX) return [{ ...now, violation: "the messages never end" }];
    const member = receiverOf(input)!;
    const reaction = await member.take(input);
    if (reaction.torn.length > 0 && canPay(budget, ["crashes"])) {
      const torn = withFault(now, "crashes", `n${member.id} crashes in a write`, "torn write");
      outcomes.push(...(await restarts(torn, member, reaction.torn)));
    }
    now = after(now, reaction);
    if (now.violation !== undefined) break;
    inputs.push(...reaction.sent.filter(passes));
    const copies = copiesOf(reaction.sent.filter(({ message }) => copied?.includes(message.type)));
    if (copies !== NO_COPIES) now = { ...now, copies: now.copies | copies };
    if (canPay(budget, ["delays"])) {
      for (const delayed of reaction.sent)
        outcomes.push({ ...withFault(now, "delays", `${describe(delayed)} is delayed`), delayed });
    }
    const next = inputs[at + 1];
    if (next?.kind === "receive" && reaction.member.summary !== member.summary)
      outcomes.push(withFault(now, "interruptions", `all from ${describe(next)} on is lost`));
  }
  return [now, ...outcomes];
}

/** The outcomes in which a member starts again from one of these disks. */
export async function restarts(
  crashed: Outcome,
  member: Member,
  disks: readonly Disk[],
): Promise<Outcome[]> {
  const outcomes = new Map<Reaction, Outcome>();
  for (const disk of disks) {
    const { snapshot, entries, hardState } = disk.wal;
    const text =
      `${crashed.text}, and starts with last index ${snapshot.index + entries.length}, ` +
      `commit index ${hardState?.commit ?? 0} and its database at ${disk.stored.entries.length}`;
    const reaction = await member.restart(disk);
    outcomes.set(reaction, after({ ...crashed, text }, reaction));
  }
  return [...outcomes.values()];
}

function after(before: Outcome, { member, events, violation }: Reaction): Outcome {
  const applied = laterOf(before.applied, member.machine.database);
  return {
    ...before,
    group: before.group.map((one) => (one.id === member.id ? member : one)),
    applied: applied ?? before.applied,
    events: events.length > 0 ? [...before.events, ...events] : before.events,
    violation: applied === undefined ? TWO_HISTORIES : violation,
  };
}

function withFault(before: Outcome, kind: Kind, text: string, ...events: Event[]): Outcome {
  return {
    ...before,
    text: `${before.text}; ${text}`,
    costs: [...before.costs, kind],
    events: [...before.events, ...events],
  };
}

export function describe({ message: { type, from, to, term, index } }: Delivery): string {
  return `${messageName(type)} (n${from} to n${to}, term ${term}, index ${index})`;
}
