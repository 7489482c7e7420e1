import assert from "node:assert/strict";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Seat } from "../../../test/lib/cluster/seat.ts";
import { until } from "../../../test/lib/until.ts";

const REFUSED_START = /already been bootstrapped.*member replace.*\n--- quord ended: 1\n$/;
const REFUSED_PEER = /refused a peer.*two data directories.*founded twice.*member replace/;

async function threeSeats(t: TestContext): Promise<[Seat, Seat, Seat]> {
  const make = (name: string) => Seat.make({ name, flags: [] });
  const seats: [Seat, Seat, Seat] = [await make("a"), await make("b"), await make("c")];
  t.after(async () => {
    await kill(...seats);
    for (const seat of seats) seat.close();
  });
  return seats;
}

const birthOf = (seats: readonly Seat[], state: "new" | "existing" = "new") => ({
  initialCluster: seats.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(),
  state,
});

const kill = (...seats: Seat[]) => Promise.all(seats.map((seat) => seat.kill()));
const fileOf = ({ dir }: Seat): string => join(dir, "member", "wal", "directory-ids");

const rememberedBy = (seat: Seat): number =>
  existsSync(fileOf(seat)) ? readFileSync(fileOf(seat), "utf8").split("=").length - 1 : 0;

/** Starts some of the founders, and resolves when they serve and have stored each other. */
async function found(all: readonly Seat[], some = all): Promise<void> {
  for (const seat of some) seat.start("quord", birthOf(all));
  for (const seat of some) await seat.serving();
  await until(() => some.every((seat) => rememberedBy(seat) === some.length));
}

async function assertRefused(seat: Seat): Promise<void> {
  await until(() => !seat.isRunning);
  assert.match(seat.log, REFUSED_START);
}

test("an empty directory does not take an id that has served, and the real one returns", async (t) => {
  const seats = await threeSeats(t);
  const [a, b, c] = seats;
  await found(seats);
  await kill(c);
  const real = c.dir;
  for (const state of ["new", "existing"] as const) {
    c.dir = `${real}-${state}`;
    c.start("quord", birthOf(seats, state));
    await assertRefused(c);
  }
  // Nobody answers at the start. The member that knows comes later.
  await kill(a, b);
  c.start("quord", birthOf(seats));
  await until(() => existsSync(fileOf(c)));
  a.start("quord");
  await assertRefused(c);
  c.start("quord");
  await assertRefused(c);
  c.dir = real;
  c.start("quord");
  await c.serving();
});

test("members of two foundings refuse each other, also those that have never met", async (t) => {
  const seats = await threeSeats(t);
  const [a, b, c] = seats;
  await found(seats, [a, b]);
  await kill(a, b);
  b.forget();
  await found(seats, [b, c]);
  await kill(b);
  a.start("quord");
  await until(() => REFUSED_PEER.test(a.log) && REFUSED_PEER.test(c.log));
  b.start("quord");
  await until(() => REFUSED_PEER.test(b.log));
  await Promise.all([b.serving(), c.serving()]);
  assert.equal(a.isRunning, true);
  assert.equal(await a.status(), undefined);
});

test("directories without a readable file are let in, and are guarded from then on", async (t) => {
  const seats = await threeSeats(t);
  const [a, b, c] = seats;
  await found(seats);
  await kill(a, b, c);
  // etcd and earlier versions of quord write no such file.
  for (const seat of [a, b]) renameSync(fileOf(seat), join(seat.dir, "elsewhere"));
  writeFileSync(fileOf(c), "\0\0\0");
  await found(seats);
  assert.match(c.log, /failed to read the ids of data directories.*directory-ids/);
  await kill(a, b, c);
  c.forget();
  c.start("quord");
  await until(() => existsSync(fileOf(c)));
  a.start("quord");
  await assertRefused(c);
});
