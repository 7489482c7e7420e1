import { sleep } from "../../common/timers/index.ts";
import { followStreams, type MachineRow, readRows, Renewals } from "../rollouts/index.ts";
import type { Calls } from "./calls.ts";

const PAUSE_MS = 100;
/** Reporters renew every 2 to 4 s. */
const SILENT_SECONDS = 6;
/** A longer time between two readings is an outage or a pause of this process, and does not count. */
const STEP_MS_MAX = 5000;

/** The machines that report on a key, at one moment. */
export interface Reading {
  /** The rows of each machine. Of a machine that takes stages, only the files that do so. */
  readonly machines: ReadonlyMap<string, readonly MachineRow[]>;
  /** The leases that were renewed after `forgetLife`, and before the rows were read. */
  readonly alive: ReadonlySet<string>;
  /** The leases whose holders have stopped renewing them. */
  readonly silent: ReadonlySet<string>;
  /** The machines with a file that takes no stages. */
  readonly unstaged: readonly string[];
  /** The time since the previous reading. */
  readonly stepMs: number;
}

/** Reads the reports on one key again and again, and finds out which machines are still there. */
export class Fleet {
  readonly #calls: Calls;
  readonly #key: string;
  /** Undefined while no stream is open, because a restore makes old leases look renewed. */
  #renewals: Renewals | undefined;
  #failure: Error | undefined;
  #last: Reading | undefined;
  #lastAt = performance.now();

  constructor(calls: Calls, key: string) {
    [this.#calls, this.#key] = [calls, key];
    followStreams(calls.client, calls.limits, {
      onOpen: () => ([this.#renewals, this.#failure] = [new Renewals(calls.client), undefined]),
      onEnd: () => (this.#renewals = undefined),
      onError: (error) => (this.#failure = error),
    });
  }

  /** Only later renewals will count as signs of life. */
  forgetLife(): void {
    this.#renewals?.forget();
  }

  /** Waits a moment, looks for renewals by the machines `asked`, and then reads all reports. */
  async next(asked: Iterable<string> = [], pauseMs: number = PAUSE_MS): Promise<Reading> {
    const { read, limits, signal } = this.#calls;
    if (this.#last !== undefined) await sleep(pauseMs, signal);
    const known = [...asked].flatMap((machine) => this.#last?.machines.get(machine) ?? []);
    const leases = [...new Set(known.map(({ lease }) => lease))];
    const [rows, renewals] = await this.#calls.persist(async () => {
      const before = this.#renewals;
      await before?.sample(
        leases.filter((id) => !before.of(id)?.hasRisen),
        limits,
      );
      const found = await readRows(read, this.#key, { isExact: true });
      if (this.#failure !== undefined) throw this.#failure;
      return [found.rows, before === this.#renewals ? before : undefined] as const;
    });
    const stepMs = Math.min(performance.now() - this.#lastAt, STEP_MS_MAX);
    this.#lastAt = performance.now();
    return (this.#last = {
      ...byMachine(rows),
      alive: new Set(leases.filter((id) => renewals?.of(id)?.hasRisen)),
      silent: new Set(leases.filter((id) => (renewals?.of(id)?.idleSeconds ?? 0) > SILENT_SECONDS)),
      stepMs,
    });
  }
}

export const takesPart = ({ takesStages }: MachineRow): boolean => takesStages !== undefined;

function byMachine(rows: readonly MachineRow[]): Pick<Reading, "machines" | "unstaged"> {
  const machines = Map.groupBy(rows, ({ machine }) => machine);
  const unstaged: string[] = [];
  for (const [machine, own] of machines) {
    if (!own.every(takesPart)) unstaged.push(machine);
    if (own.some(takesPart)) machines.set(machine, own.filter(takesPart));
  }
  return { machines, unstaged };
}
