import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { api, CODE, encodeMessage, fail } from "../../wire/proto/index.ts";
import { type Client, lease, StatusError } from "../core/index.ts";
import { fakeClient } from "../core/testkit.ts";
import { LeaseKeeper, type Pause } from "./lease-keeper.ts";
import { until } from "../../../test/lib/until.ts";

const HOUR_MS = 3_600_000;

/** Obtains a lease in each round that lacks one, then throws the next of `errors`, or pauses. */
class Keeper extends LeaseKeeper {
  readonly log: string[] = [];
  readonly #pause: Pause;
  readonly #errors: StatusError[];

  constructor(client: Client, pause: Pause, errors: StatusError[] = []) {
    super(client, { ttlSeconds: 3_600 });
    [this.#pause, this.#errors] = [pause, errors];
    this.start();
  }

  override wake(): void {
    super.wake();
  }

  protected async round(): Promise<Pause> {
    const isNew = !this.lease.isRenewed;
    if (isNew) await this.lease.obtain({}, () => {});
    this.log.push(isNew ? "obtained" : "kept");
    const error = this.#errors.shift();
    if (error !== undefined) throw error;
    return this.#pause;
  }

  protected failed({ message }: StatusError): Pause {
    this.log.push(`failed: ${message}`);
    return { ms: 0 };
  }

  protected stopped(): void {
    this.log.push("stopped");
  }
}

/** A client whose server grants and renews every lease. `paths` are its unary calls. */
function granting(): Disposable & { client: Client; paths: string[] } {
  const paths: string[] = [];
  const granted = encodeMessage(api.LeaseGrantResponse, { ID: 7n, TTL: 3_600 });
  const client = fakeClient({
    unary: (path) => (paths.push(path), granted),
    stream: (_, stream) => (stream.onSend = () => stream.answer(granted)),
  });
  return { client, paths, [Symbol.dispose]: () => client.close() };
}

test("closing ends the pause, and revokes the lease only with `withdraw`", async () => {
  for (const withdraw of [true, false]) {
    using server = granting();
    const keeper = new Keeper(server.client, { ms: HOUR_MS });
    await until(() => keeper.log.length > 0);
    await keeper.close({ withdraw });
    assert.deepEqual(keeper.log, ["obtained", "stopped"]);
    assert.deepEqual(server.paths, [lease.grant.path, ...(withdraw ? [lease.revoke.path] : [])]);
  }
});

test("waking ends only a pause that has `endsOnWake`", async () => {
  for (const endsOnWake of [true, false]) {
    using server = granting();
    const keeper = new Keeper(server.client, { ms: HOUR_MS, endsOnWake });
    await until(() => keeper.log.length > 0);
    keeper.wake();
    await nextTurn();
    await keeper.close();
    assert.deepEqual(keeper.log, ["obtained", ...(endsOnWake ? ["kept"] : []), "stopped"]);
  }
});

test("a failed round is reported, but a lost lease is only obtained again", async () => {
  using server = granting();
  const { code, message } = fail("leaseNotFound");
  const errors = [new StatusError(CODE.unavailable, "down"), new StatusError(code, message)];
  const keeper = new Keeper(server.client, { ms: HOUR_MS }, errors);
  await until(() => keeper.log.length >= 4);
  await keeper.close();
  assert.deepEqual(keeper.log, ["obtained", "failed: down", "kept", "obtained", "stopped"]);
});
