import { readableText, RepeatedFailures } from "../../../common/base/index.ts";
import { Exit } from "../../../common/command-line/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import { type Client, Deadline, describeError, prefixRange } from "../../../client/core/index.ts";
import { RangeFollower } from "../../../client/recipes/index.ts";
import type { Ctl } from "../ctl.ts";
import type { Launch } from "../program/launch.ts";
import { Supervisor } from "../program/supervisor.ts";

/** The pause before the next read, after the keys could not be read or used. */
const RETRY_MS = 1000;

interface Restarts {
  readonly ctl: Ctl;
  readonly client: Client;
  readonly folders: readonly Uint8Array[];
  /** Reads the keys, and returns the program's command line and environment. Throws `Exit`. */
  readonly prepare: () => Promise<Launch>;
  readonly withinMs: number;
  readonly stopMs: number;
}

/**
 * Runs the program, and restarts it when its variables change. Resolves with its exit status once
 * it ends by itself, or after a signal to quordctl.
 */
export async function runWithRestarts(restarts: Restarts, first: Launch): Promise<number> {
  const supervisor = await Supervisor.start({ hasOwnGroup: true });
  const changes = new Changes(restarts);
  for (let launch = first; ; ) {
    const ended = supervisor.run(launch);
    const next = await Promise.race([ended, changes.after(launch)]);
    if (typeof next === "number" || supervisor.isEnding) return ended;
    restarts.ctl.err(`quordctl: restarting for ${changedNames(launch, next).join(", ")}\n`);
    await supervisor.stop(restarts.stopMs);
    const status = await ended;
    if (supervisor.isEnding) return status;
    launch = next;
  }
}

/** Watches the prefixes of `--env` for changes, until the client is closed. */
class Changes {
  readonly #restarts: Restarts;
  /** Resolved if the keys may have changed since they were last read. */
  #mayHaveChanged = Promise.withResolvers<void>();
  readonly #failures = new RepeatedFailures();

  constructor(restarts: Restarts) {
    this.#restarts = restarts;
    const { ctl, client, folders } = restarts;
    for (const folder of folders) {
      void new RangeFollower(client, prefixRange(folder), {
        signal: client.closed,
        limits: () => ({ deadline: Deadline.in(ctl.flags["command-timeout"]) }),
        // `after` reads all folders at one revision, so an event only has to wake that method.
        list: async () => (this.#mayHaveChanged.resolve(), 0),
        apply: async () => this.#mayHaveChanged.resolve(),
        onStale: () => {},
        onError: (error) => this.#report(describeError(error)),
      }).run();
    }
  }

  /**
   * Resolves with the next valid launch whose variables differ from those of `running`, or with
   * `running` itself once the client is closed. If the keys are invalid or cannot be read, it
   * prints the problem and tries again.
   */
  async after(running: Launch): Promise<Launch> {
    const { client, prepare, withinMs } = this.#restarts;
    while (!client.isClosed) {
      await this.#mayHaveChanged.promise;
      await sleep(Math.random() * withinMs, client.closed);
      this.#mayHaveChanged = Promise.withResolvers();
      try {
        const next = await prepare();
        this.#failures.end();
        if (changedNames(running, next).length > 0) return next;
      } catch (error) {
        if (!(error instanceof Exit)) throw error;
        this.#report(error.message);
        this.#mayHaveChanged.resolve();
        await sleep(RETRY_MS, client.closed);
      }
    }
    return running;
  }

  #report(problem: string): void {
    const { ctl, client } = this.#restarts;
    if (client.isClosed || !this.#failures.isNew({ message: problem })) return;
    ctl.err(`quordctl: the program keeps its variables: ${readableText(problem)}\n`);
  }
}

function changedNames({ env: before }: Launch, { env: after }: Launch): string[] {
  return Object.keys({ ...before, ...after }).filter((name) => before[name] !== after[name]);
}
