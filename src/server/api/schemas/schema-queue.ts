import { CODE, type Failure, fail } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { SchemaAnswer, SchemaJob, SchemaPort } from "./port.ts";

/** The bounds of one owner's jobs. At each of them, a job is refused as "too many requests". */
export const JOBS_MAX = 32_768;
const BYTES_MAX = 128 * 1024 * 1024;
const WAIT_MS_MAX = 30_000;
/** A job has at most this many entries, and ends with the entry that reaches this many bytes. */
export const BATCH = { entries: 64, bytes: 256 * 1024 } as const;
/** Nothing slows down the source of optional jobs, so they get only this part of the bounds. */
const OPTIONAL_SHARE = 1 / 8;
/** After a job was slow or stopped, its owner's jobs go to the second validator for this long. */
const COSTLY_MS = 10 * 60_000;

export type Outcome =
  | Exclude<SchemaAnswer, { kind: "failed" }>
  | { readonly kind: "failed"; readonly failure: Failure };

export interface Request extends SchemaJob {
  /** The name of a policy, or of another source of jobs. Owners take turns. */
  readonly owner: string;
  /** The memory that is held while the job waits. */
  readonly bytes: number;
  /** Once this is false, the job is dropped. */
  readonly isWanted: () => boolean;
  /** No write waits for the answer. */
  readonly isOptional?: true;
}

interface Waiting {
  readonly request: Request;
  readonly deadline: number;
  readonly resolve: (outcome: Outcome) => void;
  /** Set once a later job's stop has cost this job its answer, so that this happens only once. */
  endsBatch?: true;
}

interface Owner {
  /** Oldest first. A job stays here until it is answered. */
  readonly jobs: Waiting[];
  bytes: number;
  isServed: boolean;
}

interface Lane {
  readonly port: SchemaPort;
  isBusy: boolean;
}

/**
 * Gives jobs to two validators. The owners are served round-robin. An owner whose job was slow
 * or stopped moves to the second validator, so that it delays the others only that once.
 * Small jobs of one owner go together, since a message to a thread costs more than a check.
 */
export class SchemaQueue {
  readonly #member: Pick<Member, "now" | "spawn" | "nextTurn">;
  readonly #usual: Lane;
  readonly #costly: Lane;
  /** The first owner is next; no list is empty. */
  readonly #owners = new Map<string, Owner>();
  readonly #costlyUntil = new Map<string, number>();

  constructor(member: Pick<Member, "now" | "spawn" | "nextTurn">, newPort: () => SchemaPort) {
    this.#member = member;
    this.#usual = { port: newPort(), isBusy: false };
    this.#costly = { port: newPort(), isBusy: false };
  }

  /** The bytes of the entries must stay valid until the promise resolves. It never rejects. */
  run(request: Request): Promise<Outcome> {
    const own = this.#owners.get(request.owner) ?? { jobs: [], bytes: 0, isServed: false };
    const share = request.isOptional ? OPTIONAL_SHARE : 1;
    const isFull = own.jobs.length >= JOBS_MAX * share || own.bytes >= BYTES_MAX * share;
    if (isFull) return Promise.resolve(failed(fail("tooManyRequests")));
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    own.jobs.push({ request, resolve, deadline: this.#member.now() + WAIT_MS_MAX });
    own.bytes += request.bytes;
    this.#owners.set(request.owner, own);
    this.#dispatch();
    return promise;
  }

  #dispatch(): void {
    for (const [owner, own] of this.#owners) {
      if (this.#usual.isBusy && (this.#costly.isBusy || this.#costlyUntil.size === 0)) return;
      const lane = this.#isCostly(owner) ? this.#costly : this.#usual;
      if (!lane.isBusy && !own.isServed) this.#member.spawn(this.#serve(lane, owner, own));
    }
  }

  async #serve(lane: Lane, owner: string, own: Owner): Promise<void> {
    lane.isBusy = own.isServed = true;
    const batch = batchOf(own.jobs);
    const outcomes = new Map<Waiting, Outcome>();
    for (const job of batch) {
      if (!job.request.isWanted()) outcomes.set(job, failed(fail("contextCanceled")));
      else if (this.#member.now() > job.deadline)
        outcomes.set(job, failed(fail("tooManyRequests")));
    }
    const wanted = batch.filter((job) => !outcomes.has(job));
    if (wanted.length === 0) await this.#member.nextTurn();
    else {
      const entries = wanted.flatMap(({ request }) => request.entries);
      const answer = await lane.port.run({ schema: wanted[0]!.request.schema, entries });
      if (wasCostly(answer)) this.#markCostly(owner);
      for (const [job, outcome] of outcomesOf(wanted, answer)) outcomes.set(job, outcome);
      if (answer.kind === "stopped") {
        const before = wanted[wanted.findIndex((job) => outcomes.has(job)) - 1];
        if (before !== undefined) before.endsBatch = true;
      }
    }
    own.jobs.splice(0, batch.length, ...batch.filter((job) => !outcomes.has(job)));
    for (const [{ request, resolve }, outcome] of outcomes) {
      own.bytes -= request.bytes;
      resolve(outcome);
    }
    lane.isBusy = own.isServed = false;
    this.#owners.delete(owner);
    if (own.jobs.length > 0) this.#owners.set(owner, own);
    this.#dispatch();
  }

  #markCostly(owner: string): void {
    // Asking for each owner also forgets those whose time is over.
    for (const each of this.#costlyUntil.keys()) this.#isCostly(each);
    this.#costlyUntil.set(owner, this.#member.now() + COSTLY_MS);
  }

  #isCostly(owner: string): boolean {
    if ((this.#costlyUntil.get(owner) ?? -Infinity) > this.#member.now()) return true;
    this.#costlyUntil.delete(owner);
    return false;
  }
}

/** The first job, and those after it that can go in the same message. */
function batchOf(jobs: readonly Waiting[]): Waiting[] {
  const first = jobs[0]!;
  const batch: Waiting[] = [];
  let [count, bytes] = [0, 0];
  for (const job of jobs) {
    const { schema, entries } = job.request;
    count += entries.length;
    bytes += job.request.bytes;
    const fits = count <= BATCH.entries && bytes <= BATCH.bytes;
    if (!fits || entries.length === 0 || schema !== first.request.schema) break;
    batch.push(job);
    if (job.endsBatch) break;
  }
  return batch.length > 0 ? batch : [first];
}

/** Divides an answer among the jobs of its message. A job that gets no part has to run again. */
function* outcomesOf(
  jobs: readonly Waiting[],
  answer: SchemaAnswer,
): Generator<[Waiting, Outcome]> {
  if (answer.kind === "failed") {
    const message = `quord: the validator of schemas has failed: ${answer.reason}`;
    return yield [jobs[0]!, failed({ code: CODE.unavailable, message })];
  }
  let from = 0;
  for (const job of jobs) {
    const to = from + job.request.entries.length;
    if (answer.kind === "broken" || jobs.length === 1) yield [job, answer];
    else if (answer.kind === "stopped") {
      if (answer.at < to) return yield [job, { ...answer, at: answer.at - from }];
    } else if (from < answer.problems.length) {
      yield [job, { ...answer, problems: answer.problems.slice(from, to) }];
    }
    from = to;
  }
}

function wasCostly(answer: SchemaAnswer): boolean {
  if (answer.kind === "checked") return answer.wasSlow === true;
  return answer.kind === "stopped" || (answer.kind === "broken" && answer.wasStopped === true);
}

function failed(failure: Failure): Outcome {
  return { kind: "failed", failure };
}
