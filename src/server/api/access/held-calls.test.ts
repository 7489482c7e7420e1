import assert from "node:assert/strict";
import { test } from "node:test";
import { fail } from "../../../wire/proto/index.ts";
import { FakeCall } from "../testkit.ts";
import { HELD_BYTES_MAX, HeldCalls } from "./held-calls.ts";

test("a held call gets its messages in order, also those that arrive between two turns", async () => {
  const call = new FakeCall("/");
  const seen: (number | "end")[] = [];
  const buffer = new Uint8Array(1);
  const send = (byte: number) => call.onMessage(buffer.fill(byte), call);
  const held = new HeldCalls(async () => {
    await Promise.resolve();
    send(250);
    call.onHalfClose(call);
  });
  const served = held.hold(call, Promise.resolve(undefined), () => {
    call.onMessage = (message) => seen.push(message[0]!);
    call.onHalfClose = () => seen.push("end");
  });
  for (let byte = 0; byte < 250; byte++) send(byte);
  await served;
  assert.deepEqual(seen, [...Array(251).keys(), "end"]);
});

test("held messages are bounded, and their space is free again afterwards", async () => {
  const held = new HeldCalls(async () => {});
  const hold = async (): Promise<unknown> => {
    const call = new FakeCall("/");
    const served = held.hold(call, Promise.resolve(undefined), () => {});
    call.onMessage(new Uint8Array(HELD_BYTES_MAX / 2), call);
    await served;
    return call.ended;
  };
  assert.deepEqual(await Promise.all([hold(), hold()]), [undefined, fail("tooManyRequests")]);
  assert.equal(await hold(), undefined);
});

test("large messages are deferred until the call is served", async () => {
  const steps: string[] = [];
  const call = Object.assign(new FakeCall("/"), {
    deferLargeMessages: () => steps.push("defer"),
    admitLargeMessages: () => steps.push("admit"),
  });
  const held = new HeldCalls(async () => {});
  const served = held.hold(call, Promise.resolve(undefined), () => steps.push("serve"));
  assert.deepEqual(steps, ["defer"]);
  await served;
  assert.deepEqual(steps, ["defer", "serve", "admit"]);
});
