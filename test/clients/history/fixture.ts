/** A cluster, and the three ways to its history: quordctl, `quord/client` and `/v1/`. */
import assert from "node:assert/strict";
import { after, before, describe } from "node:test";
import { type Client, connect } from "../../../src/client/sdk/index.ts";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { until } from "../../lib/until.ts";
import { basic, type ApiClient } from "../../lib/api-client.ts";

// quordctl runs within this process, and prints times in its zone.
process.env["TZ"] = "UTC";

export const SERVER_FLAGS = ["--bcrypt-cost=4", "--max-txn-ops=6000"];
export const PATIENT = ["--dial-timeout=1m", "--command-timeout=1m"];

export interface Target {
  readonly endpoint: string;
  readonly api: ApiClient;
  readonly hasTimes: boolean;
}

export class Fixture {
  readonly client: Client;
  readonly api: ApiClient;
  readonly hasTimes: boolean;
  readonly endpoint: string;
  readonly #target: Target;
  readonly #opened: AsyncDisposableStack;
  readonly #flags: string[];

  /** The password of each user is `pw`. */
  constructor(target: Target, opened: AsyncDisposableStack, username?: string) {
    const user = username === undefined ? undefined : { name: username, password: "pw" };
    this.client = opened.use(connect({ endpoints: [target.endpoint], timeoutMs: 60_000, user }));
    this.api = user ? target.api.with(basic(`${username}:pw`)) : target.api;
    this.hasTimes = target.hasTimes;
    this.endpoint = target.endpoint;
    this.#target = target;
    this.#opened = opened;
    this.#flags = user ? [`--user=${username}:pw`] : [];
  }

  as(username: string): Fixture {
    return new Fixture(this.#target, this.#opened, username);
  }

  /** Runs quordctl on the words of `line`, and on `more` words, which may have spaces. */
  async ctl(
    line: string,
    ...more: string[]
  ): Promise<{ status: number; out: string; err: string }> {
    const flags = [`--endpoints=${this.endpoint}`, ...PATIENT, ...this.#flags];
    const run = await runCtl([...flags, ...line.split(" "), ...more]);
    return { ...run, out: String(run.out) };
  }

  /** The changes of all pages of a request to `/v1/`. */
  async changes(path: string): Promise<any[]> {
    const changes = [];
    for (let next: string | undefined = path; next !== undefined; ) {
      const { status, text, json } = await this.api.get(next);
      assert.equal(status, 200, text);
      changes.push(...json.changes);
      next = json.next?.slice("/v1/".length);
    }
    return changes;
  }
}

export type Claims = (fixture: () => Fixture) => void;

/** Runs claims in order, on one cluster. */
export function describeCluster(
  name: string,
  open: (opened: AsyncDisposableStack) => Promise<Target>,
  claims: readonly Claims[],
): void {
  describe(name, () => {
    const opened = new AsyncDisposableStack();
    let fixture: Fixture;
    before(async () => (fixture = new Fixture(await open(opened), opened)));
    after(() => opened.disposeAsync());
    for (const claim of claims) claim(() => fixture);
  });
}

/** A time after all writes so far, and before all later ones. The servers have this clock, too. */
export async function mark(): Promise<Date> {
  const begun = Date.now();
  await until(() => Date.now() > begun + 2);
  return new Date(begun + 1);
}
