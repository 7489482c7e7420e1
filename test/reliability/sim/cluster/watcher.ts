import { Prng } from "../../../../src/common/base/index.ts";
import { api, decodeMessage, encodeMessage, type Init } from "../../../../src/wire/proto/index.ts";
import type { Change, Span, WatchMessage, Watched } from "../../../lib/history/index.ts";
import type { ClientCall, Host } from "./call.ts";
import { Dialer, type World } from "./dialer.ts";
import { changeOf, revisionOf, spanOf } from "./encode.ts";

const RECONNECT_MS = 100;
/** Time after which a watcher gives up a silent stream, because the member may hang. */
const SILENCE_MS = 6000;
/** What each `WatchCreateRequest.FilterType` leaves out. */
const FILTERS = ["put", "delete"] as const;

export interface WatcherOptions extends Span {
  readonly name: string;
  readonly world: World;
  readonly seed: number;
  /** Returns the first revision to watch; 0 for the next one. */
  readonly from: () => number;
  readonly hasFragments: boolean;
  /** Whether the client stops reading now and then, and asks for previous pairs. */
  readonly isSlow: boolean;
}

/**
 * A watch that resumes on another member after each break, and records all that it receives. Like
 * APISIX, it resumes after the revision in the last header. Each header is recorded as a bookmark,
 * so the history's check finds one that is ahead of the events.
 */
export class Watcher {
  /** A new record begins after each compaction that cancelled the watch. */
  readonly watched: (Watched & { messages: WatchMessage[] })[] = [];
  readonly #options: WatcherOptions;
  readonly #dialer: Dialer;
  readonly #random: Prng;
  readonly #omits: Watched["omits"];
  #call: ClientCall | undefined;
  #next = 0;
  #heardAt = 0;
  #fragments: Change[] = [];
  /** Highest revision up to which all events have arrived. */
  reached = 0;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#dialer = new Dialer(options.name, options.world);
    this.#random = new Prng(options.seed);
    this.#omits = this.#random.oneIn(4) ? FILTERS[this.#random.below(2)] : undefined;
  }

  async run(isOver: () => boolean): Promise<void> {
    const { clock } = this.#options.world;
    this.#next = this.#options.from();
    if (this.#next > 0) this.#begin(this.#next);
    this.#connect();
    while (!isOver()) {
      await clock.sleep(this.#random.below(2000));
      const isSilent = clock.now - this.#heardAt > SILENCE_MS;
      if (isSilent || this.#random.oneIn(25)) this.#call?.cancel();
      else if (this.#random.oneIn(3)) this.#ask({ progressRequest: {} });
      if (this.#options.isSlow && this.#random.oneIn(3))
        this.#call?.stopReading(this.#random.below(3000));
    }
  }

  #begin(from: number): void {
    const { name, key, end } = this.#options;
    const span = { key, ...(end !== undefined && { end }) };
    this.watched.push({ by: name, ...span, omits: this.#omits, from, messages: [] });
    this.reached = Math.max(this.reached, from - 1);
  }

  #connect(): void {
    const { clock, machines, say } = this.#options.world;
    const { name: machine, host } = machines[this.#random.below(machines.length)]!;
    say(this.#dialer.name, `watches ${machine} from ${this.#next}`);
    this.#heardAt = clock.now;
    this.#fragments = [];
    let isCurrent = true;
    const call = this.#dialer.open(machine, "/etcdserverpb.Watch/Watch", {
      message: (bytes) => {
        if (isCurrent) this.#receive(bytes, host!);
      },
      end: ({ code, message }) => {
        isCurrent = false;
        say(this.#dialer.name, `is left by ${machine}: ${code} ${message}`);
        clock.after(RECONNECT_MS, () => this.#connect());
      },
    });
    this.#call = call;
    // While a pass waits for previous pairs, writes take the store beyond its events.
    const { hasFragments: fragment, isSlow: prevKv } = this.#options;
    const filters = this.#omits === undefined ? [] : [FILTERS.indexOf(this.#omits)];
    const options = { startRevision: this.#next, progressNotify: true, fragment, prevKv, filters };
    this.#ask({ createRequest: { ...spanOf(this.#options), ...options } });
  }

  #ask(request: Init<api.WatchRequest>): void {
    this.#call?.write(encodeMessage(api.WatchRequest, request));
  }

  #receive(bytes: Uint8Array, { member }: Host): void {
    const answer = decodeMessage(api.WatchResponse, bytes);
    const { clock } = this.#options.world;
    this.#heardAt = clock.now;
    if (answer.canceled) return this.#canceled(answer);
    if (answer.created) return this.#created(revisionOf(answer));
    this.#fragments.push(...answer.events.map(changeOf));
    if (answer.fragment) return;
    const changes = this.#fragments;
    this.#fragments = [];
    // Within one process, the compacted revision has only grown since the events were read.
    const compacted = member?.state.store.compactedRevision ?? Infinity;
    const hasPreviousAfter = this.#options.isSlow ? compacted : Infinity;
    this.#tell({ at: clock.now, changes, bookmark: revisionOf(answer), hasPreviousAfter });
  }

  /** A watch without a start revision begins after the revision of its confirmation. */
  #created(revision: number): void {
    if (this.#next > 0) return;
    this.#next = revision + 1;
    this.#begin(this.#next);
  }

  #tell(told: Required<WatchMessage>): void {
    const revision = told.bookmark;
    const what = told.changes.length > 0 ? `${told.changes.length} changes` : "nothing";
    this.#options.world.say(this.#dialer.name, `is told ${what} up to ${revision}`);
    this.watched.at(-1)!.messages.push(told);
    this.reached = Math.max(this.reached, revision);
    this.#next = Math.max(this.#next, revision + 1);
  }

  /** Compacted events are lost for the watch. A new one begins after them. */
  #canceled({ compactRevision, cancelReason }: api.WatchResponse): void {
    const { say } = this.#options.world;
    say(this.#dialer.name, `is cancelled: compacted at ${compactRevision} ${cancelReason}`);
    if (compactRevision > 0) {
      this.#next = Math.max(this.#next, compactRevision);
      this.#begin(this.#next);
    }
    this.#call?.cancel();
  }
}
