import { after, type Timer } from "../../../common/timers/index.ts";
import { type Client, Deadline } from "../../core/index.ts";
import { withMembers } from "./endpoints.ts";
import type { Monitor } from "./monitor.ts";

const EVERY_MS = 30_000;
const LIST_MS = 5_000;
/** The shortest pause between two lists. */
const PAUSE_MS = 1_000;

/** Keeps the endpoints of a client in step with the cluster's list of members. */
export class MemberFollower {
  readonly #rpc: Client;
  readonly #monitor: Monitor;
  readonly #given: Parameters<typeof withMembers>[0];
  #timer: Timer | undefined;
  #isListing = false;
  #listedAt = -Infinity;
  #isDue = false;

  constructor(rpc: Client, monitor: Monitor, { hasTls }: { readonly hasTls: boolean }) {
    this.#rpc = rpc;
    this.#monitor = monitor;
    this.#given = { endpoints: rpc.endpoints, hasTls };
  }

  /**
   * Fetches the list of members again, as soon as `PAUSE_MS` has passed since the last time. The
   * client calls this when a connection has opened or was lost.
   */
  listSoon(): void {
    this.#isDue = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isListing) return;
    const at = this.#listedAt + (this.#isDue ? PAUSE_MS : EVERY_MS);
    this.#timer?.stop();
    this.#timer = after(Math.max(0, at - performance.now()), () => void this.#list()).unref();
  }

  async #list(): Promise<void> {
    const rpc = this.#rpc;
    if (!rpc.isConnected) return;
    const before = rpc.endpoints.join(", ");
    this.#isListing = true;
    this.#isDue = false;
    try {
      const context = { deadline: Deadline.in(LIST_MS), requireLeader: true };
      await rpc.sync(context, (urls) => withMembers(this.#given, urls));
      const now = rpc.endpoints.join(", ");
      if (now !== before) this.#monitor.log({ level: "info", message: `the endpoints are ${now}` });
    } catch (error) {
      const message = `cannot list the members: ${(error as Error).message}`;
      this.#monitor.log({ level: "warn", message });
    }
    this.#isListing = false;
    this.#listedAt = performance.now();
    this.#schedule();
  }
}
