import { createHmac, randomBytes } from "node:crypto";
import { once } from "node:events";
import { extname, join } from "node:path";
import type { Worker } from "node:worker_threads";
import { after, type Timer } from "../../common/timers/index.ts";
import { CODE, type Failure } from "../../wire/proto/index.ts";
import type { PasswordPort } from "../api/index.ts";
import type { BcryptJob } from "./bcrypt-thread.ts";

/** The thread needs about 10 MiB, so it ends after this time without a job. */
const IDLE_MS = 10_000;

/**
 * Checked passwords are cached, so that a repeated log-in skips bcrypt. The whole cache is dropped
 * after this time, and takes at most `REMEMBERED_MAX` entries. SECURITY.md has the risks.
 */
const REMEMBER_MS = 60_000;
const REMEMBERED_MAX = 10_000;
/** A cache of this size takes no further wrong password, so that right ones find room. */
const WRONG_MAX = 5000;

/**
 * The cache of checked passwords. Each digest is an HMAC, under the random `key`, of a password
 * together with the bcrypt text that it was checked against. Its value says whether they match.
 */
interface Remembered {
  readonly key: Buffer;
  readonly digests: Map<string, boolean>;
}

/**
 * Hashes and checks passwords in one thread, which starts with the first job. The thread has the
 * priority of the process: with a lower one, other programs on a busy machine would starve it.
 */
export class Passwords implements PasswordPort {
  readonly #cost: number;
  #thread: Worker | undefined;
  #idle: Timer | undefined;
  #remembered: Remembered | undefined;

  /** `cost`: new hashes take 2 to the power of this many rounds; 4 to 31. */
  constructor(cost: number) {
    this.#cost = cost;
  }

  hash(password: string): Promise<string | Failure> {
    return this.#run<string>({ password, cost: this.#cost });
  }

  /**
   * Whether the password matches the bcrypt text. Each new guess costs a whole bcrypt, so the cache
   * does not speed up guessing. A program that repeats an old password does not occupy the thread.
   */
  async matches(password: string, hash: string): Promise<boolean | Failure> {
    const { key, digests } = (this.#remembered ??= this.#beginRemembering());
    const pair = JSON.stringify([hash, password]);
    const digest = createHmac("sha256", key).update(pair).digest("base64");
    const known = digests.get(digest);
    if (known !== undefined) return known;
    const matches = await this.#run<boolean>({ password, hash });
    const sizeMax = matches === true ? REMEMBERED_MAX : WRONG_MAX;
    if (typeof matches === "boolean" && digests.size < sizeMax) digests.set(digest, matches);
    return matches;
  }

  #beginRemembering(): Remembered {
    const key = randomBytes(32);
    after(REMEMBER_MS, () => {
      this.#remembered = undefined;
      key.fill(0);
    }).unref();
    return { key, digests: new Map() };
  }

  async #run<T>(job: BcryptJob): Promise<T | Failure> {
    this.#idle?.stop();
    try {
      const thread = (this.#thread ??= startThread());
      thread.ref();
      thread.postMessage(job, []);
      const [answer] = await once(thread, "message");
      thread.unref();
      this.#idle = after(IDLE_MS, () => this.#endThread()).unref();
      return answer as T;
    } catch (error) {
      this.#endThread();
      const message = `the thread for passwords has failed: ${(error as Error).message}`;
      return { code: CODE.unavailable, message };
    }
  }

  #endThread(): void {
    void this.#thread?.terminate();
    this.#thread = undefined;
  }
}

/** The thread's code is an asset of the executable, or a file beside this source or its bundle. */
function startThread(): Worker {
  const { Worker } = process.getBuiltinModule("node:worker_threads");
  const { getAsset, isSea } = process.getBuiltinModule("node:sea");
  const code = isSea()
    ? getAsset("bcrypt-thread.cjs", "utf8")
    : join(import.meta.dirname, `bcrypt-thread${extname(import.meta.filename)}`);
  // V8 would reserve 512 MiB for the thread's code, and end the process if a limit forbids that.
  const resourceLimits = { codeRangeSizeMb: 64 };
  return new Worker(code, { eval: isSea(), execArgv: [], name: "bcrypt", resourceLimits });
}

/** bcrypt without a thread. At the lowest cost a hash takes far less time than a thread's start. */
export function inlinePasswords(cost: number): PasswordPort {
  return {
    hash: async (password) => (await import("./bcrypt.ts")).bcryptHash(password, cost),
    matches: async (password, hash) => (await import("./bcrypt.ts")).bcryptMatches(password, hash),
  };
}
