/**
 * The states of one member. Equal ones are one object, so the production code runs once for each
 * state and input, however many states of the cluster contain that pair.
 */
import type { Entry } from "../../../../src/consensus/raft/index.ts";
import { cached, copy, intern, numberOf } from "../values.ts";
import { internEntry, isChange } from "./database.ts";
import { checkMachine, checkStart } from "./invariants.ts";
import { type Disk, type Effects, type Input, Machine } from "./machine.ts";

/** Constants, and the output of the last input. */
const SHARED = new Set(["config", "limits", "logger", "_logger", "initial", "effects"]);
/** Also a cache of stored entries, and the counts for two limits that no story reaches. */
const IGNORED_IN_LEADER = new Set([...SHARED, "_settled", "inflights", "_uncommittedBytes"]);
/** Raft resets the progress of all members when it becomes the leader. */
const IGNORED_IN_OTHERS = new Set([...IGNORED_IN_LEADER, "progress"]);

export interface Reaction extends Effects {
  /** After a violation, the member before the input. */
  readonly member: Member;
  readonly violation: string | undefined;
}

const members = new Map<Machine, Member>();
const starts = new Map<string, Promise<Reaction>>();

export class Member {
  readonly number: number = members.size;
  /** It must not be changed. */
  readonly machine: Machine;
  readonly id: bigint;
  readonly term: number;
  readonly leads: boolean;
  /** Raft's log from index 1 on, with the entries that a snapshot stands for. */
  readonly log: readonly Entry[];
  /** The number of changes of the members in `log`. */
  readonly changes: number;
  /** The state without flow control. A message that leaves this as it is has brought no news. */
  readonly summary: string;
  readonly #reactions = new Map<Input, Promise<Reaction>>();

  private constructor(machine: Machine) {
    const { node, received, database } = machine;
    const { id, term, vote, commit, softState, progress } = node.status();
    const log = (received ?? database).entries.slice(0, node.log.firstIndex - 1);
    while (log.length < node.lastIndex) log.push(internEntry(node.log.entry(log.length + 1)!));
    const matches = [...progress.values()].map(({ match }) => match);
    this.machine = machine;
    this.id = id;
    this.term = term;
    this.leads = softState.role === "leader";
    this.log = log;
    this.changes = log.filter(isChange).length;
    this.summary = [term, vote, commit, log.length, log.at(-1)?.term, ...matches].join();
  }

  static of(machine: Machine): Member {
    const leads = machine.node.status().softState.role === "leader";
    const known = intern(machine, leads ? IGNORED_IN_LEADER : IGNORED_IN_OTHERS);
    return cached(members, known, () => new Member(known));
  }

  take(input: Input): Promise<Reaction> {
    return cached(this.#reactions, intern(input), () =>
      this.#react(() => copy(this.machine, SHARED), input),
    );
  }

  restart(disk: Disk): Promise<Reaction> {
    const { settings } = this.machine;
    const key = [settings, disk.wal, disk.stored].map(numberOf).join();
    return cached(starts, key, () =>
      this.#react(() => {
        checkStart(disk);
        return new Machine(settings, disk);
      }),
    );
  }

  async #react(prepare: () => Machine, input?: Input): Promise<Reaction> {
    try {
      const machine = prepare();
      const effects = await machine.run(input);
      checkMachine(machine);
      return { member: Member.of(machine), violation: undefined, ...effects };
    } catch (error) {
      // This kind points to a fault of the model, and must not pass for a planted bug.
      if (error instanceof TypeError) throw error;
      const violation = `n${this.id}: ${(error as Error).message}`;
      return { member: this, violation, sent: [], events: [], torn: [] };
    }
  }
}
