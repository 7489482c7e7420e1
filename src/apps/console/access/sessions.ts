import { every, type Timer } from "../../../common/timers/index.ts";
import { StatusError } from "../../../client/core/index.ts";
import { problemOf } from "../../../server/http-api/index.ts";
import type { Ending } from "./ending.ts";
import type { Principal } from "./principal.ts";
import { type SecretLimits, Secrets } from "./secrets.ts";

/**
 * At this interval, one session is checked with the cluster. If that shows a change of users or
 * roles, all other sessions are checked too.
 */
const TICK_MS = 1000;
/** Each session is checked at least this often, which also keeps a simple token from expiring. */
const RECHECK_MS = 10_000;

/**
 * The sessions of a console, by their tokens. A stream or a download is one long request, so a
 * check per request is not enough. Sessions are also confirmed in the background, and end when the
 * cluster refuses their credentials.
 */
export class Sessions extends Secrets<Principal> {
  readonly #confirm: (principal: Principal) => Promise<unknown>;
  /** When each principal's last background check ended; Infinity while one is running. */
  readonly #checkedAt = new WeakMap<Principal, number>();
  readonly #timer: Timer;
  /**
   * Set when a session was refused, so that the next tick checks all sessions. A refusal brings no
   * new revision of users and roles, and the same user may have further sessions.
   */
  #areAllDue = false;

  constructor(
    limits: SecretLimits<Principal>,
    confirm: (principal: Principal) => Promise<unknown>,
  ) {
    super({ ...limits, onEnd: (principal) => principal.close() });
    this.#confirm = confirm;
    this.#timer = every(TICK_MS, () => this.#tick()).unref();
  }

  endOf(principal: Principal, ending: Ending = "refused"): void {
    this.sweep((other) => (other === principal ? ending : undefined));
    this.#areAllDue = true;
  }

  close(): void {
    this.#timer.stop();
    this.sweep(() => "signed-out");
  }

  #tick(): void {
    this.sweep();
    const ageOf = (principal: Principal): number =>
      performance.now() - (this.#checkedAt.get(principal) ?? 0);
    const principals = this.values.toSorted((a, b) => ageOf(b) - ageOf(a));
    const newest = Math.max(...principals.map(({ password }) => password?.authRevision ?? 0));
    for (const [at, principal] of principals.entries()) {
      const isOutdated = (principal.password?.authRevision ?? newest) < newest;
      const isDue = at === 0 || this.#areAllDue || isOutdated || ageOf(principal) >= RECHECK_MS;
      if (isDue && ageOf(principal) >= 0) void this.#recheck(principal);
    }
    this.#areAllDue = false;
  }

  async #recheck(principal: Principal): Promise<void> {
    this.#checkedAt.set(principal, Infinity);
    await this.#confirm(principal).catch(
      (error: unknown) => isRefusal(error) && this.endOf(principal),
    );
    this.#checkedAt.set(principal, performance.now());
  }
}

/** Whether the cluster has refused the credentials of a call. */
export const isRefusal = (error: unknown): error is StatusError =>
  error instanceof StatusError && problemOf(error).status === 401;
