/** A cluster that changes its members: its states, and which steps each of them has. */
import assert from "node:assert/strict";
import { type Budget, canPay, type Kind, type Model, type Step, subsetsOf } from "../search.ts";
import { cached, intern, numberOf } from "../values.ts";
import { type Copies, isEachChoiceIn, messagesIn, NO_COPIES } from "./copies.ts";
import { type Database, EMPTY_DATABASE, isChange, laterOf } from "./database.ts";
import { beginning, describe, exchange, type Outcome, restarts } from "./exchange.ts";
import { TWO_HISTORIES, violationIn } from "./invariants.ts";
import { type Delivery, type Input, Machine } from "./machine.ts";
import { Member } from "./member.ts";
import { add, type ConsensusStory } from "./stories.ts";
import { emptyWal } from "./wal.ts";

interface Cluster {
  /** In the order of their ids, which begin at 1. */
  readonly members: readonly Member[];
  /** All entries that any member has ever applied, and so may have acknowledged. */
  readonly applied: Database;
  /** One message at a time can be delayed. */
  readonly delayed: Delivery | undefined;
  /** All that was sent since the story began, of the types that it copies. */
  readonly copies: Copies;
}

/** Something that can happen to a member in one of its states. */
interface Action {
  readonly input: Input | { readonly kind: "crash" };
  readonly text: string;
  readonly costs: readonly Kind[];
  /** The sets of other members that it may reach meanwhile, as positions in `Cluster.members`. */
  readonly reaches: readonly (readonly number[])[];
  /** The outcomes that are known, by the states of those others. */
  readonly outcomes: Map<string, readonly Outcome[]>;
}

const NOBODY: Action["reaches"] = [[]];

const positionOf = (id: bigint): number => Number(id) - 1;

export async function consensusModel(story: ConsensusStory): Promise<Model<Cluster>> {
  const known = new Map<string, readonly Action[]>();
  const arrivals = new Map<Member, Map<Delivery, Action>>();

  function copiesArrivingAt(member: Member, copies: Copies): Action[] {
    const actions = cached(arrivals, member, () => new Map<Delivery, Action>());
    return messagesIn(copies)
      .filter(({ message }) => message.to === member.id)
      .map((one) => cached(actions, one, () => arrivalOfCopy(one)));
  }

  async function stepsFrom(cluster: Cluster, left: Budget): Promise<Step<Cluster>[]> {
    const { members, applied, delayed, copies } = cluster;
    const steps: Step<Cluster>[] = [];
    for (const member of members) {
      const needed = canPay(story.budget, ["reads"]) ? applied.entries.length : 0;
      const key = `${member.number} ${needed}`;
      if (!known.has(key)) known.set(key, await actionsOf(member, story, needed));
      const late = delayed?.message.to === member.id ? [arrivalOf(delayed)] : [];
      const copied = canPay(left, ["lateCopies"]) ? copiesArrivingAt(member, copies) : [];
      for (const action of known.get(key)!.concat(late, copied)) {
        if (!canPay(left, action.costs)) continue;
        const before = late.includes(action) ? { ...cluster, delayed: undefined } : cluster;
        for (const positions of action.reaches) {
          const others = positions.map((at) => members[at]!);
          const states = numbersOf(others);
          if (!action.outcomes.has(states))
            action.outcomes.set(states, await outcomesOf(action, member, others, story));
          for (const outcome of action.outcomes.get(states)!) {
            if (canPay(left, outcome.costs)) steps.push(stepOf(before, outcome, story));
          }
        }
      }
    }
    return steps;
  }

  return { first: await prepare(story), keyOf, isCovered, stepsFrom };
}

function keyOf({ members, applied, delayed }: Cluster): string {
  return [numbersOf(members), numberOf(applied), delayed && numberOf(delayed)].join();
}

function isCovered({ copies }: Cluster, others: readonly Cluster[], left: Budget): boolean {
  const theirs = others.map((other) => other.copies);
  return isEachChoiceIn(theirs, copies, left.lateCopies ?? 0);
}

const numbersOf = (members: readonly Member[]): string => members.map((one) => one.number).join();

/** `needed` is the index that a read must see. */
async function actionsOf(member: Member, story: ConsensusStory, needed: number): Promise<Action[]> {
  const { id, leads, changes, machine } = member;
  const { roster, entries } = machine.database;
  const others = idsOf(story).flatMap((other) => (other === id ? [] : positionOf(other)));
  const anyOne = others.map((at) => [at]);
  const actions: Action[] = [];
  const may = (text: string, input: Action["input"], reaches = NOBODY, ...costs: Kind[]): void => {
    actions.push({ text: `n${id} ${text}`, input, reaches, costs, outcomes: new Map() });
  };

  if (machine.canWrite) may("ends a write", { kind: "write" }, [...NOBODY, ...anyOne]);
  if (machine.committed.length > 0) may("applies an entry", { kind: "apply" });
  // A member that has applied its removal answers for a moment longer, and never starts again.
  if (roster.removedIds.includes(id)) return actions;
  const isUnstable = (story.unstable ?? id) === id;
  if (isUnstable) may("crashes", { kind: "crash" }, NOBODY, "crashes");
  may("reads", { kind: "read", needed }, subsetsOf(others), "reads");
  if (!leads) {
    if (isUnstable) may("campaigns", { kind: "campaign" }, subsetsOf(others), "elections");
    return actions;
  }
  may("sends a heartbeat", { kind: "heartbeat" }, anyOne);
  may("proposes a put", { kind: "put" }, NOBODY, "puts");
  const isCaughtUp = machine.writes.length === 0 && machine.node.log.committed >= entries.length;
  if (isCaughtUp && entries.length >= machine.storage.firstIndex)
    may("compacts its log", { kind: "compact" }, NOBODY, "snapshots");
  const change = story.changes[changes - story.voters - story.learners];
  if (change !== undefined) {
    const input: Input = { kind: "change", change };
    const text = `proposes to ${change.kind} n${change.id}`;
    const proposed = await member.take(input);
    // Raft makes an empty entry of a change that comes too early, so that counts as a put.
    const isRefused = proposed.violation === undefined && proposed.member.changes === changes;
    if (isRefused) may(`${text} too early`, input, NOBODY, "puts");
    else may(text, input);
  }
  return actions;
}

function arrivalOf(input: Delivery): Action {
  const reaches = [...NOBODY, [positionOf(input.message.from)]];
  return { text: `${describe(input)} arrives`, input, reaches, costs: [], outcomes: new Map() };
}

function arrivalOfCopy(input: Delivery): Action {
  const arrival = arrivalOf(input);
  return { ...arrival, text: `a late copy of ${arrival.text}`, costs: ["lateCopies"] };
}

async function outcomesOf(
  { input, text, costs }: Action,
  member: Member,
  others: readonly Member[],
  story: ConsensusStory,
): Promise<Outcome[]> {
  const reach = others.length > 0 ? `, in touch with ${others.map(({ id }) => `n${id}`)}` : "";
  let start = beginning([member, ...others], text + reach, costs);
  if (input.kind === "crash") return restarts(start, member, member.machine.disks());
  if (input.kind === "receive" && input.message.term > 0 && input.message.term < member.term)
    start = { ...start, events: ["late message of an earlier term"] };
  const outcomes = await exchange(start, input, story);
  const mayPassLater = story.copied !== undefined || member.machine.writes.length > 0;
  if (input.kind !== "campaign" || mayPassLater) return outcomes;
  // A campaign that fails in the pre-vote changes no term, vote or log, and is left out, unless
  // a late copy may still let it pass, or its requests wait for a write.
  return outcomes.filter((one) => one.violation !== undefined || one.group[0]!.term > member.term);
}

function stepOf(before: Cluster, outcome: Outcome, story: ConsensusStory): Step<Cluster> {
  const { group, text, costs } = outcome;
  let { events } = outcome;
  const members = [...before.members];
  for (const member of group) members[positionOf(member.id)] = member;
  const applied = laterOf(before.applied, outcome.applied);
  if (applied === undefined)
    return { state: before, text, costs, events, violation: TWO_HISTORIES };
  if (applied.roster !== before.applied.roster) {
    const changes = applied.entries.filter(isChange).length - story.voters - story.learners;
    if (changes === story.changes.length) events = [...events, "last change"];
  }
  const delayed = outcome.delayed ?? before.delayed;
  const state = { members, applied, delayed, copies: before.copies | outcome.copies };
  const violation = outcome.violation ?? violationIn(members, applied);
  return { state, text, costs, events, violation };
}

function idsOf({ voters, learners, changes }: ConsensusStory): bigint[] {
  const length = voters + learners + changes.filter(({ kind }) => kind === "add").length;
  return Array.from({ length }, (_, at) => BigInt(at + 1));
}

/** Founds the cluster, elects n1 and adds the learners, all without a fault. */
async function prepare(story: ConsensusStory): Promise<Cluster> {
  const ids = idsOf(story);
  const { preVote = true } = story;
  const disk = { wal: emptyWal(), stored: EMPTY_DATABASE };
  const members = ids.map((id) =>
    Member.of(new Machine({ id, preVote, hasSlowDisk: false, hasSlowApplier: false }, disk)),
  );
  let cluster: Cluster = {
    members,
    applied: EMPTY_DATABASE,
    delayed: undefined,
    copies: NO_COPIES,
  };
  const give = async (id: bigint, input: Input): Promise<void> => {
    const at = positionOf(id);
    const group = [cluster.members[at]!, ...cluster.members.toSpliced(at, 1)];
    const outcomes = await exchange(beginning(group, "", []), input, { budget: {} });
    const { state, violation } = stepOf(cluster, outcomes[0]!, story);
    assert.equal(violation, undefined);
    cluster = state;
  };

  const founders = ids.slice(0, story.voters);
  const additions = founders.map((id) => add(id, "voter"));
  for (const id of founders) await give(id, { kind: "found", additions });
  await give(1n, { kind: "campaign" });
  await give(1n, { kind: "heartbeat" });
  for (const id of ids.slice(story.voters, story.voters + story.learners))
    await give(1n, { kind: "change", change: add(id, "learner") });
  await give(1n, { kind: "heartbeat" });
  for (const id of ids) {
    const slow = { hasSlowDisk: id === story.slowDisk, hasSlowApplier: id === story.slowApplier };
    await give(id, { kind: "begin", settings: intern({ id, preVote, ...slow }) });
  }
  return cluster;
}
