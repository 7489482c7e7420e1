/**
 * The aborts of stages that a console runs. An abort can take minutes, so it outlives its request
 * and holds no place of `load/`. It has the rights of its session, and stops with that session.
 */
import { randomUUID } from "node:crypto";
import { type Client, StatusError } from "../../../../client/core/index.ts";
import { Deployment, type Outcome, Refused, StageEnded } from "../../../../client/deploys/index.ts";
import type { OpenStage, Stage } from "../../../../client/rollouts/index.ts";
import { Problem } from "../../../../server/http-api/index.ts";
import type { Principal } from "../../access/principal.ts";
import { changesUnder, firstProblems, foundStageOf } from "./names.ts";
import type { AbortResult, MachineProblem } from "./rollout-types.ts";

/** Each running abort reads all reports again and again. Further ones get the status 429. */
const RUNNING_MAX = { total: 4, ofUser: 2 };
/** The oldest result is forgotten. */
const RESULTS = { countMax: 32, lifeMs: 3600_000 };
const CALL_MS = 15_000;

export const STAGE_GONE =
  "this stage has ended, or you may not read it: look at the key's page again";
const HALF_WRITTEN =
  "this stage has changed some of its keys: finish it with quordctl deploy PREFIX --continue";
const TOO_MANY = "too many aborts are running: wait for one, or use quordctl deploy KEY --abort";

interface Abort extends OpenStage {
  readonly user: Principal["name"];
}

type Ending = Pick<AbortResult, "notBack" | "notBackCount" | "isHalted" | "error">;

export interface Ended extends Abort {
  readonly id: string;
  readonly ending: Ending;
  readonly endedAt: number;
}

/** `name` is the key or folder that was asked for. */
export function resultOf({ id, stage, ending, endedAt }: Ended, name: string): AbortResult {
  const ageMs = performance.now() - endedAt;
  return { id, ...foundStageOf(stage, name), stageId: stage.id, ageMs, ...ending };
}

function endingOf(outcome: Outcome): Ending {
  const listOf = (all: readonly MachineProblem[]): Ending => ({
    notBack: firstProblems(all),
    notBackCount: all.length,
  });
  if (outcome.kind === "halted") return { ...listOf(outcome.broken), isHalted: true };
  return listOf(outcome.kind === "undone" ? outcome.notBack : []);
}

export class Aborts {
  readonly #onBug: (error: unknown) => void;
  readonly #running = new Set<Abort>();
  /** Oldest first, and at most one for each user and name of a stage. */
  #ended: readonly Ended[] = [];

  constructor(onBug: (error: unknown) => void) {
    this.#onBug = onBug;
  }

  isRunning({ name, id }: Stage): boolean {
    return [...this.#running].some(({ stage }) => stage.name === name && stage.id === id);
  }

  /** For the key `name` and the folder of that name. Only their own user sees results. */
  endedOf({ name: user }: Principal, name: string): Ended[] {
    const oldest = performance.now() - RESULTS.lifeMs;
    return this.#ended.filter(
      (one) =>
        one.user === user && one.endedAt > oldest && changesUnder(one.stage, name).length > 0,
    );
  }

  forget(ended: Ended): void {
    this.#ended = this.#ended.filter((one) => one !== ended);
  }

  /**
   * Resolves once the abort has taken the stage over. Rejects with `Problem` or `StatusError` if it
   * fails before that, as for a missing permission.
   */
  async start(
    { client, principal }: { readonly client: Client; readonly principal: Principal },
    open: OpenStage,
  ): Promise<void> {
    const abort = { user: principal.name, ...open };
    if (this.isRunning(open.stage)) throw new Problem(409, "this stage is being aborted already");
    const own = [...this.#running].filter(({ user }) => user === abort.user);
    if (this.#running.size >= RUNNING_MAX.total || own.length >= RUNNING_MAX.ofUser)
      throw new Problem(429, TOO_MANY);
    const begun = Promise.withResolvers<void>();
    void this.#run(client, abort, begun);
    await begun.promise;
  }

  async #run(client: Client, abort: Abort, begun: PromiseWithResolvers<void>): Promise<void> {
    let hasBegun = false;
    const begin = (): void => ((hasBegun = true), begun.resolve());
    const { name, id } = abort.stage;
    const options = { name, timeoutMs: CALL_MS, signal: client.closed, onEvent: begin };
    const deployment = new Deployment(client, options);
    this.#running.add(abort);
    this.#forgetEarlier(abort);
    try {
      this.#remember(abort, endingOf(await deployment.abort(undefined, id)));
      begin();
    } catch (error) {
      if (error instanceof Refused && error.refusal.kind === "halfWritten")
        return begun.reject(new Problem(409, HALF_WRITTEN));
      const isGone = error instanceof Refused || error instanceof StageEnded;
      if (!hasBegun) return begun.reject(isGone ? new Problem(409, STAGE_GONE) : error);
      this.#remember(abort, { notBack: [], notBackCount: 0, error: this.#causeOf(error, client) });
    } finally {
      deployment.close();
      this.#running.delete(abort);
    }
  }

  #causeOf(error: unknown, client: Client): string {
    if (client.closed.aborted) return "its session has ended";
    if (error instanceof StatusError) return error.message;
    if (error instanceof StageEnded) {
      return error.changed === "key"
        ? "a key was written, which has ended the stage"
        : "another command has taken the stage over";
    }
    this.#onBug(error);
    return "internal error; the console's terminal has the cause";
  }

  #forgetEarlier({ user, stage }: Abort): void {
    this.#ended = this.#ended.filter((one) => one.user !== user || one.stage.name !== stage.name);
  }

  #remember(abort: Abort, ending: Ending): void {
    const ended = { ...abort, id: randomUUID(), ending, endedAt: performance.now() };
    this.#ended = [...this.#ended, ended].slice(-RESULTS.countMax);
  }
}
