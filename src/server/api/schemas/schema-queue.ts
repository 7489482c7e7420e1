import { deferred } from "../../../common/base/index.ts";
import { CODE, type Failure, fail } from "../../../wire/proto/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { SchemaAnswer, SchemaJob, SchemaPort } from "./port.ts";

/** The bounds of one owner's jobs. At each of them, a job is refused as "too many requests". */
export const JOBS_MAX = 1024;
const BYTES_MAX = 16 * 1024 * 1024;
const WAIT_MS_MAX = 10_000;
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
}

interface Waiting {
  readonly request: Request;
  readonly deadline: number;
  readonly resolve: (outcome: Outcome) => void;
}

interface Lane {
  readonly port: SchemaPort;
  isBusy: boolean;
}

/**
 * Gives jobs to two validators. The owners are served round-robin. An owner whose job was slow
 * or stopped moves to the second validator, so that it delays the others only that once.
 */
export class SchemaQueue {
  readonly #member: Pick<Member, "now" | "spawn">;
  readonly #usual: Lane;
  readonly #costly: Lane;
  /** The first owner is next; no list is empty. */
  readonly #owners = new Map<string, { readonly jobs: Waiting[]; bytes: number }>();
  readonly #costlyUntil = new Map<string, number>();

  constructor(member: Pick<Member, "now" | "spawn">, newPort: () => SchemaPort) {
    this.#member = member;
    this.#usual = { port: newPort(), isBusy: false };
    this.#costly = { port: newPort(), isBusy: false };
  }

  /** The bytes of the entries must stay valid until the promise resolves. It never rejects. */
  run(request: Request): Promise<Outcome> {
    const own = this.#owners.get(request.owner) ?? { jobs: [], bytes: 0 };
    const isFull = own.jobs.length === JOBS_MAX || own.bytes >= BYTES_MAX;
    if (isFull) return Promise.resolve(failed(fail("tooManyRequests")));
    const { promise, resolve } = deferred<Outcome>();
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
      if (lane.isBusy) continue;
      const job = own.jobs.shift()!;
      own.bytes -= job.request.bytes;
      this.#owners.delete(owner);
      if (own.jobs.length > 0) this.#owners.set(owner, own);
      if (!job.request.isWanted()) job.resolve(failed(fail("contextCanceled")));
      else if (this.#member.now() > job.deadline) job.resolve(failed(fail("tooManyRequests")));
      else this.#member.spawn(this.#work(lane, job));
    }
  }

  async #work(lane: Lane, { request, resolve }: Waiting): Promise<void> {
    lane.isBusy = true;
    const answer = await lane.port.run(request);
    lane.isBusy = false;
    if (wasCostly(answer)) {
      // Asking for each owner also forgets those whose time is over.
      for (const owner of this.#costlyUntil.keys()) this.#isCostly(owner);
      this.#costlyUntil.set(request.owner, this.#member.now() + COSTLY_MS);
    }
    if (answer.kind === "failed") {
      const message = `quord: the validator of schemas has failed: ${answer.reason}`;
      resolve(failed({ code: CODE.unavailable, message }));
    } else resolve(answer);
    this.#dispatch();
  }

  #isCostly(owner: string): boolean {
    if ((this.#costlyUntil.get(owner) ?? -Infinity) > this.#member.now()) return true;
    this.#costlyUntil.delete(owner);
    return false;
  }
}

function wasCostly(answer: SchemaAnswer): boolean {
  if (answer.kind === "checked") return answer.wasSlow === true;
  return answer.kind === "stopped" || (answer.kind === "broken" && answer.wasStopped === true);
}

function failed(failure: Failure): Outcome {
  return { kind: "failed", failure };
}
