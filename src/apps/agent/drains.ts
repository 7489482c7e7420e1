/**
 * One rule holds for the reload of an entry with `drain`:
 *
 *   A program that passes all its checks is reloaded only after its turn is stored.
 *
 * So an outage delays the reload, and a refusal is a failure of the entry.
 */
import {
  type CallContext,
  type Client,
  Deadline,
  failureKindOf,
  isForbidden,
  mayPass,
  StatusError,
} from "../../client/core/index.ts";
import {
  type Health,
  type Offer,
  type Registrar,
  RELOADING,
  tryTurnRead,
  Turn,
} from "../../client/directory/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { after, sleep, type Timer } from "../../common/timers/index.ts";
import type { Drain, Drainer, DrainOptions, Reload } from "../programs/index.ts";

/** The timeout of one try. */
const TRY_MS = 5_000;
/** The pause between two tests of the permissions, until one has passed. */
const PERMISSIONS_MS = 2_000;
const FULL = "cannot drain, because the store is full: make room, or restart the program by hand";
/** Unlike `RELOADING`, this verdict makes no other agent wait. */
const NOT_BACK = { health: "failing", reason: "its program is not back from a reload" } as const;

type Out = typeof RELOADING | typeof NOT_BACK;

/** An instance of this agent. */
export interface OwnInstance {
  readonly offer: Offer;
  /** By its own check. Undefined until that has decided. */
  health(): Health | undefined;
  /** Called when a `verdictOf` may have changed. */
  store(): void;
}

/** The drain of one entry of `templates`. */
class Entry implements Drain {
  readonly services: readonly string[];
  /** Aborts when the entry's part stops. */
  readonly signal: AbortSignal;
  /** Undefined while the entry keeps no instance out of discovery. */
  out: Out | undefined;
  /** Until the check has passed, the program may still be in the reload of an earlier agent. */
  hasPassed = false;
  refusal: string | undefined;
  readonly turn: Turn;
  readonly #limitMs: number;
  readonly #onChange: () => void;
  #limit: Timer | undefined;

  constructor({ services, limitMs, signal }: DrainOptions, turn: Turn, onChange: () => void) {
    this.services = services;
    this.signal = signal;
    this.turn = turn;
    this.#limitMs = limitMs;
    this.#onChange = onChange;
    signal.addEventListener("abort", () => this.#limit?.stop());
  }

  /** Otherwise steady changes would end the turn of a program that never had the time to start. */
  noteWrite(): void {
    if (this.out === RELOADING) this.#set(RELOADING);
  }

  notePassing(): void {
    this.hasPassed = true;
    this.#set(undefined);
  }

  noteFailed(): void {
    if (this.out !== undefined) this.#set(NOT_BACK);
  }

  /** A drain that has begun keeps its verdict and its limit, so retries prolong no wait. */
  begin(out: Out): void {
    if (this.out === undefined) this.#set(out);
  }

  #set(out: Out | undefined): void {
    this.#limit?.stop();
    if (out === RELOADING && !this.signal.aborted)
      this.#limit = after(this.#limitMs, () => this.noteFailed());
    this.out = out;
    this.#onChange();
  }
}

/**
 * The services whose program this agent is reloading. Such a drain is the owner's own verdict, on
 * its lease. So it cannot outlive the machine, and it leaves an operator's drain alone. It ends
 * only when the program is healthy, or when the agent's file no longer drains the service.
 */
export class Drains implements Drainer {
  /** A stopped entry stays until `dropStopped`, so that the entry in its place can go on from it. */
  readonly #entries = new Set<Entry>();
  readonly #instances = new Set<OwnInstance>();
  readonly #client: Client;
  readonly #registrar: () => Registrar;
  readonly #logger: Logger;

  /** `registrar` is called only while there are instances. */
  constructor(client: Client, registrar: () => Registrar, logger: Logger) {
    this.#client = client;
    this.#registrar = registrar;
    this.#logger = logger;
  }

  open(options: DrainOptions): Drain {
    const entry = new Entry(options, new Turn(this.#client), () => this.#announce());
    this.#entries.add(entry);
    void this.#testPermissions(entry, options.onRefusal);
    return entry;
  }

  /** Call this when all parts of a changed file have started. */
  dropStopped(): void {
    const stopped = [...this.#entries].filter(({ signal }) => signal.aborted);
    for (const entry of stopped) this.#entries.delete(entry);
    for (const { services, out } of stopped)
      if (out !== undefined) for (const service of services) this.resume(service, out.reason);
    this.#announce();
  }

  async begin(drains: readonly Drain[], { isPaced, hasFailed, signal }: Reload): Promise<boolean> {
    const entries = [...this.#entries].filter((entry) => drains.includes(entry));
    const { services, turn } = entries[0]!;
    // The instances of a file start just after its templates.
    if (services.some((service) => this.#instancesOf(service).length === 0)) return false;
    const begin = (): true => {
      for (const entry of entries) entry.begin(RELOADING);
      return true;
    };
    const listed = services.filter((service) => this.#mayBeListed(service));
    if (listed.length === 0) return begin();
    const own = listed.flatMap((service) => this.#instancesOf(service)).map(({ offer }) => offer);
    for (const offer of own) {
      const refusal = this.#registrar().refusalOf(offer);
      if (refusal !== undefined && !isPaced && !hasFailed)
        throw new Error(`cannot drain, because ${offer.service} is not registered: ${refusal}`);
    }
    const how = { isPaced, needsRecords: !isPaced && !hasFailed };
    try {
      // The registrar rests meanwhile, or it would put back the records that the turn has moved.
      return await this.#registrar().whileResting(
        async () => (await turn.take(own, contextOf(signal), how)) && begin(),
      );
    } catch (error) {
      if (signal.aborted || mayPass(error)) return false;
      if (isForbidden(error)) throw new Error(refusalOf(listed), { cause: error });
      if (!(error instanceof StatusError && failureKindOf(error) === "full"))
        throw new Error(`cannot drain: ${(error as Error).message}`, { cause: error });
      if (!hasFailed) throw new Error(FULL, { cause: error });
      // The reload may be the repair. A full store would let the instances leave, but not return.
      this.#logger.warn("reloading a failed program without a drain, because the store is full");
      return true;
    }
  }

  /** Whether an entry drains the service before its reloads. */
  covers(service: string): boolean {
    return this.#entriesOf(service).length > 0;
  }

  /** The verdict that takes the place of an instance's own; undefined if there is none. */
  verdictOf(service: string): Out | undefined {
    const all = new Set(this.#entriesOf(service).map(({ out }) => out));
    return [RELOADING, NOT_BACK].find((out) => all.has(out));
  }

  /** Goes on with the drain of an earlier entry or agent. False if the reason is not that of a drain. */
  resume(service: string, reason: string): boolean {
    const out = [RELOADING, NOT_BACK].find((it) => it.reason === reason);
    if (out === undefined) return false;
    for (const entry of this.#entriesOf(service)) if (!entry.hasPassed) entry.begin(out);
    return true;
  }

  /** The instance counts until the signal aborts. */
  add(instance: OwnInstance, signal: AbortSignal): void {
    this.#instances.add(instance);
    signal.addEventListener("abort", () => this.#instances.delete(instance));
  }

  /** Makes a missing permission known at the start, and not only in an emergency. */
  async #testPermissions(entry: Entry, onRefusal: () => void): Promise<void> {
    const { services, signal } = entry;
    for (; !signal.aborted; await sleep(PERMISSIONS_MS, signal)) {
      try {
        for (const name of services) await tryTurnRead(this.#client, name, contextOf(signal));
        if (entry.refusal === undefined) return;
        entry.refusal = undefined;
        return onRefusal();
      } catch (error) {
        if (!isForbidden(error) || entry.refusal !== undefined) continue;
        entry.refusal = refusalOf(services);
        this.#logger.warn("the program cannot be reloaded", { error: entry.refusal });
        onRefusal();
      }
    }
  }

  /** This asks no member, so a failing program can be repaired during an outage. */
  #mayBeListed(service: string): boolean {
    const isFailing = this.#instancesOf(service).every((it) => it.health() === "failing");
    return !isFailing && this.verdictOf(service) === undefined;
  }

  #instancesOf(service: string): OwnInstance[] {
    return [...this.#instances].filter(({ offer }) => offer.service === service);
  }

  #entriesOf(service: string): Entry[] {
    return [...this.#entries].filter(({ services }) => services.includes(service));
  }

  #announce(): void {
    for (const instance of this.#instances) instance.store();
  }
}

/** A member without a leader refuses at once, so the files are written on during an outage. */
function contextOf(signal: AbortSignal): CallContext {
  return { signal, deadline: Deadline.in(TRY_MS), requireLeader: true };
}

function refusalOf(services: readonly string[]): string {
  const under = (root: string): string => services.map((name) => `"${root}/${name}/"`).join(", ");
  return (
    `may not drain: grant the agent's user read on the prefixes ${under("services-drained")}, ` +
    `and read and write on ${under("services")}, ${under("services-down")}`
  );
}
