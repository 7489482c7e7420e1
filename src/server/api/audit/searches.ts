import type { Slices } from "../../../common/base/index.ts";
import type { Member } from "../../../consensus/member/index.ts";

/** The bytes that all searches may keep. Small ones may go on to twice as much. */
const BYTES_MAX = 32 * 1024 * 1024;
const SMALL_BYTES_MAX = 16 * 1024;
/** What a search needs beside the bytes that it keeps. */
const OVERHEAD_BYTES = 1024;
/** The most slices of one search, and of all searches together when the member stops. */
const SLICES_MAX = 1000;

/** Looks through the many keys of a request, and writes its line. */
export interface Search {
  /** As given to `reserve`. */
  readonly bytes: number;
  /** May be called again, to start over. */
  begin(): Slices<void>;
  /** Called in place of the rest of a search that takes too long. */
  giveUp(): void;
}

/** Runs searches one after the other, with one slice in a turn, in bounded memory. */
export class Searches {
  readonly #member: Pick<Member, "spawn" | "nextTurn">;
  readonly #waiting: Search[] = [];
  #running: Slices<void> | undefined;
  #bytes = 0;

  constructor(member: Pick<Member, "spawn" | "nextTurn">) {
    this.#member = member;
  }

  /** Whether a search may keep this many bytes. If so, it must be given to `run` later. */
  reserve(bytes: number): boolean {
    if (this.#bytes + bytes > (bytes <= SMALL_BYTES_MAX ? 2 : 1) * BYTES_MAX) return false;
    this.#bytes += bytes + OVERHEAD_BYTES;
    return true;
  }

  /** Most searches end at once. Others start over later, so that nothing decoded has to wait. */
  run(search: Search): void {
    if (search.begin().next().done === true) return this.#release(search);
    this.#waiting.push(search);
    if (this.#running !== undefined) return;
    this.#running = this.#runWaiting();
    this.#member.spawn(this.#inTurns(this.#running));
  }

  /** Ends all searches within about a second, without a pause, because the member stops. */
  flush(): void {
    for (let slices = 0; slices < SLICES_MAX && this.#running; slices++) this.#running.next();
    this.#running?.return();
    this.#running = undefined;
    for (const search of this.#waiting.splice(0)) search.giveUp();
  }

  async #inTurns(slices: Slices<void>): Promise<void> {
    do await this.#member.nextTurn();
    while (slices.next().done !== true);
  }

  *#runWaiting(): Slices<void> {
    while (this.#waiting.length > 0) {
      const search = this.#waiting[0]!;
      const slices = search.begin();
      let left = SLICES_MAX;
      while (slices.next().done !== true && --left > 0) yield;
      if (left === 0) search.giveUp();
      this.#release(this.#waiting.shift()!);
      yield;
    }
    this.#running = undefined;
  }

  #release({ bytes }: Search): void {
    this.#bytes -= bytes + OVERHEAD_BYTES;
  }
}
