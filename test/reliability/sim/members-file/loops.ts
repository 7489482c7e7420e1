/**
 * A model of the loops in `server/members-file` and `server/serve/listed.ts`, around their real
 * decisions. Each `yield` waits for so many milliseconds, and the process can be killed there.
 */
import { MemoryStorage } from "../../../../src/consensus/raft/index.ts";
import type { Bootstrap } from "../../../../src/server/bootstrap/index.ts";
import type { StoredClaim } from "../../../../src/server/members-file/claim-file.ts";
import { idToHex, writeChange } from "../../../../src/state/cluster/index.ts";
import { clusterId } from "../../../../src/state/member-ids/index.ts";
import {
  type Answer,
  type Answers,
  type ClusterState,
  decideEmpty,
  decideRemoved,
  type EmptyStep,
  isSettled,
  lineOf,
  type MemberStep,
  reconcile,
  type Survey,
  urlsToAsk,
  type Witness,
} from "../../../../src/state/member-list/index.ts";
import type { Pod } from "./pod.ts";
import { type Log, Replica } from "./replica.ts";

type Steps<T = void> = Generator<number, T>;

export const ANSWER_MS = 3000;
const PAUSE_MS_MAX = 1000;
const REQUEST_MS = 7000;
const POLL_MS = 50;
const CAUGHT_UP_MS = 1000;
/** Shorter than in production, so that it passes within a run. */
const GONE_MS = 10_000;

const SILENCE: Answer = { state: "silent", reason: "-" };

/** Goes round the three states. A process without the file only serves a log that it has. */
export function* runProcess(pod: Pod): Steps {
  const { getsFile: hasFile } = pod;
  const { witness } = pod.site;
  while (hasFile || pod.disk.log !== undefined) {
    const log = pod.disk.log ?? (yield* awaitCluster(pod, witness));
    yield* beMember(pod, log, { hasFile });
    if (!hasFile) return;
    yield* awaitRelisting(pod, log);
  }
}

/** Changes the disk in one step. */
function* store(pod: Pod, change: Pod["disk"]): Steps {
  yield* mayCrash(pod);
  Object.assign(pod.disk, change);
  yield* mayCrash(pod);
}

function* mayCrash(pod: Pod): Steps {
  const { world, crashesAtWrites } = pod.site;
  if (crashesAtWrites && world.random.oneIn(12)) {
    pod.kill();
    pod.startIn(world.between(1, 3000));
  }
  yield world.between(1, world.random.oneIn(10) ? pod.askMsMax : 10);
}

function pauseMs({ site }: Pod): number {
  return site.world.between(100, PAUSE_MS_MAX);
}

/** Each answer is given at a moment of its own, and all are used when the last one has come. */
function* ask(pod: Pod, urls: readonly string[], ownUrls: readonly string[]): Steps<Answers> {
  const { world } = pod.site;
  const answers = new Map<string, Answer>();
  const answerOf = (other: Pod | undefined): Answer =>
    other?.presence ? { ...other.presence(), name: other.name, list: other.list } : SILENCE;
  let roundMs = 0;
  for (const url of urls) {
    const ms = world.between(1, pod.askMsMax);
    if (ownUrls.includes(url)) answers.set(url, answerOf(pod));
    else world.after(ms, () => answers.set(url, answerOf(pod.dial(url))));
    const timesOut = pod.dial(url) === undefined && world.random.oneIn(3);
    roundMs = Math.max(roundMs, timesOut ? ANSWER_MS : ms + 1);
  }
  yield roundMs;
  return answers;
}

function* survey(pod: Pod): Steps<Survey> {
  const { name, list } = pod;
  const own = lineOf(list, name)?.url;
  const urls = list.map(({ url }) => url);
  return { name, list, answers: own === undefined ? new Map() : yield* ask(pod, urls, [own]) };
}

/** Waits as an empty process, and then creates the log. */
function* awaitCluster(pod: Pod, witness: Witness): Steps<Log> {
  const { judge } = pod.site;
  const stored = function* (next: StoredClaim): Steps<StoredClaim> {
    yield* store(pod, { claim: next });
    pod.note(`has stored the id ${idToHex(next.id)} and the founders [${idsOf(next.founders)}]`);
    return next;
  };
  const drawn = (): Steps<StoredClaim> => stored({ id: judge.drawId(), founders: [] });
  const found = pod.disk.claim;
  let claim = found === undefined || found.isUsed ? yield* drawn() : found;
  pod.presence = () => ({ state: "empty", id: claim.id, founders: claim.founders });
  for (;;) {
    const seen = yield* survey(pod);
    const step = decideEmpty(seen, claim, witness);
    if (step.kind === "wait") pod.note(`waits: ${step.wait.text}`);
    else if (step.kind === "redraw") claim = yield* drawn();
    else if (step.kind === "promise") {
      judge.promises(pod, { id: claim.id, hasWitness: Object.keys(witness).length > 0 });
      claim = yield* stored({ id: claim.id, founders: step.founders });
    } else {
      const start = startOf(claim, step);
      if (step.kind === "found") judge.founds(start, seen.list);
      yield* store(pod, { claim: { ...claim, start } });
      pod.presence = undefined;
      const log = { ...start.ids, storage: new MemoryStorage() };
      yield* store(pod, { log });
      return log;
    }
    yield pauseMs(pod);
  }
}

const idsOf = (members: readonly { readonly id: bigint }[]): string =>
  members.map(({ id }) => idToHex(id)).join();

function startOf(
  { id, founders }: StoredClaim,
  step: Extract<EmptyStep, { kind: "found" | "join" }>,
): Bootstrap {
  const promised = { clusterId: clusterId(founders.map((one) => one.id)), members: founders };
  const cluster = step.kind === "found" || step.clusterId === promised.clusterId ? promised : step;
  const ids = { memberId: id, clusterId: cluster.clusterId };
  return { ids, members: cluster.members, isFounder: cluster === promised, hasServed: false };
}

function* awaitRelisting(pod: Pod, log: Log): Steps {
  pod.presence = () => ({ state: "removed", id: log.memberId, clusterId: log.clusterId });
  for (let wait; (wait = decideRemoved(yield* survey(pod), log.clusterId)); yield pauseMs(pod))
    pod.note(`is idle: ${wait.text}`);
  pod.site.judge.putsAside(pod, log);
  yield* store(pod, {});
  pod.disk = {};
  pod.presence = undefined;
}

/** Serves the log until the cluster has removed the member. */
function* beMember(pod: Pod, log: Log, { hasFile }: { readonly hasFile: boolean }): Steps {
  const { claim } = pod.disk;
  if (claim?.start !== undefined && !claim.isUsed)
    yield* store(pod, { claim: { ...claim, isUsed: true } });
  const isEmpty = (log.storage.initialState().hardState?.commit ?? 0) === 0;
  const replica = new Replica(pod, log, isEmpty ? claim?.start : undefined);
  pod.replica = replica;
  pod.site.judge.starts(replica);
  replica.run();
  const reconciler = new Reconciler(replica);
  if (hasFile) pod.presence = () => reconciler.presence();
  while (!replica.isRemoved) {
    if (hasFile) yield* reconciler.round();
    if (!replica.isRemoved) yield pauseMs(pod);
  }
  pod.endMember("closed");
}

class Reconciler {
  readonly #replica: Replica;
  #caughtUpSince: ReadonlyMap<bigint, number> = new Map();
  #inactiveSince: ReadonlyMap<bigint, number> = new Map();
  #lastCommit = Number.POSITIVE_INFINITY;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  presence(): ReturnType<NonNullable<Pod["presence"]>> {
    const { id, clusterId, leader, members, removedIds } = this.#state();
    const isStarting = !this.#replica.isPublished;
    return { state: "member", id, clusterId, leader, members, removedIds, isStarting };
  }

  *round(): Steps {
    const replica = this.#replica;
    const { pod } = replica;
    const before = this.#state(replica.heard);
    if (isSettled(pod.list, before)) return pod.note("is settled");
    pod.site.judge.beginsRound(replica);
    const own = replica.members.get(replica.id)?.peerUrls ?? [];
    const answers = yield* ask(pod, urlsToAsk(pod.list, before.members), own);
    const isConfirmed = replica.isLeader && (yield* this.#read());
    const state = this.#state(isConfirmed ? replica.confirmed!.heard : []);
    this.#timeLearners(state);
    const leader = replica.isLeader && !isConfirmed ? 0n : replica.leader;
    yield* this.#take(reconcile(pod.list, { ...state, leader }, answers));
  }

  *#take(step: MemberStep): Steps {
    const replica = this.#replica;
    const { pod, node } = replica;
    if (step.kind === "wait") pod.note(`waits: ${step.wait.text}`);
    else if (step.kind === "leave") replica.isRemoved = true;
    else if (step.kind === "transfer") {
      pod.note(`gives the lead to ${idToHex(step.to)}`);
      node.transferLeader(step.to);
      yield* this.#until(() => replica.leader === step.to);
    } else if (step.kind === "change") {
      pod.note(`proposes to ${step.change.kind} ${idToHex(step.change.id)}: ${step.why}`);
      pod.site.judge.proposes(replica, step.change);
      const id = pod.site.judge.drawId();
      node.proposeConfChange({ ...writeChange(step.change), id });
      yield* this.#until(() => replica.lastChangeId === id);
    }
  }

  *#read(): Steps<boolean> {
    const replica = this.#replica;
    replica.read();
    return yield* this.#until(() => replica.appliedIndex >= (replica.confirmed?.index ?? Infinity));
  }

  /** Returns false if the request times out, or if the member loses the lead before. */
  *#until(holds: () => boolean): Steps<boolean> {
    const replica = this.#replica;
    replica.work();
    for (let ms = 0; ms < REQUEST_MS && replica.isLeader && !holds(); ms += POLL_MS) yield POLL_MS;
    return holds();
  }

  #state(heard: readonly bigint[] = []): ClusterState {
    const { id, log, leader, listed, members, streams, pod } = this.#replica;
    const lasts = (since: number | undefined, ms: number): boolean =>
      since !== undefined && pod.site.world.nowMs - since >= ms;
    return {
      id,
      clusterId: log.clusterId,
      leader,
      members: listed,
      removedIds: members.removedIds(),
      isActive: (other) => other === id || streams.has(other) || heard.includes(other),
      isGone: (other) => lasts(this.#inactiveSince.get(other), GONE_MS),
      isCaughtUp: (other) => lasts(this.#caughtUpSince.get(other), CAUGHT_UP_MS),
    };
  }

  #timeLearners({ isActive }: ClusterState): void {
    const { node, listed, isLeader, pod } = this.#replica;
    const { commit, progress } = node.status();
    const learners = isLeader ? listed.filter(({ isLearner }) => isLearner) : [];
    const { nowMs } = pod.site.world;
    const since = (known: ReadonlyMap<bigint, number>, holds: (id: bigint) => boolean) =>
      new Map(learners.flatMap(({ id }) => (holds(id) ? [[id, known.get(id) ?? nowMs]] : [])));
    const keepsUp = (id: bigint): boolean => (progress.get(id)?.match ?? 0) >= this.#lastCommit;
    this.#caughtUpSince = since(this.#caughtUpSince, (id) => isActive(id) && keepsUp(id));
    this.#inactiveSince = since(this.#inactiveSince, (id) => !isActive(id));
    this.#lastCommit = commit;
  }
}
