import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { getPriority } from "node:os";
import { test } from "node:test";
import { Worker } from "node:worker_threads";
import { Passwords } from "./passwords.ts";

const passwords = new Passwords(4);

test("a hash has Go's form, and matches its password only", async () => {
  const hash = String(await passwords.hash("a\0ß"));
  assert.match(hash, /^\$2a\$04\$.{53}$/);
  assert.equal(await passwords.matches("a\0ß", hash), true);
  for (const wrong of ["a", "a\0", ""]) assert.equal(await passwords.matches(wrong, hash), false);
});

test("a stored text that is no hash matches nothing", async () => {
  for (const hash of ["", "x".repeat(60), `$2a$99$${"x".repeat(53)}`]) {
    assert.equal(await passwords.matches("", hash), false);
  }
});

test("each new guess is hashed, and a repeated password is not", async (t) => {
  const hash = String(await passwords.hash("right"));
  const changed = String(await passwords.hash("changed"));
  const { mock: jobs } = t.mock.method(Worker.prototype, "postMessage");
  for (let i = 0; i < 5; i++) assert.equal(await passwords.matches("right", hash), true);
  assert.equal(jobs.callCount(), 1);
  for (let i = 0; i < 15; i++) assert.equal(await passwords.matches(`wrong ${i % 5}`, hash), false);
  assert.equal(jobs.callCount(), 6);
  assert.equal(await passwords.matches("right", changed), false);
});

test("wrong passwords leave room in the cache for right ones", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const crowded = new Passwords(4);
  const hash = String(await crowded.hash("right"));
  const { mock: jobs } = t.mock.method(Worker.prototype, "postMessage", function (this: Worker) {
    queueMicrotask(() => this.emit("message", false));
  });
  for (let i = 0; i < 10_000; i++) await crowded.matches(`wrong ${i}`, hash);
  jobs.restore();
  const { mock: realJobs } = t.mock.method(Worker.prototype, "postMessage");
  for (let i = 0; i < 2; i++) assert.equal(await crowded.matches("right", hash), true);
  assert.equal(realJobs.callCount(), 1);
});

test("a hash matches in every spelling that Go reads", async () => {
  // From crypt(3) of libxcrypt.
  const hash = "$2b$04$abcdefghijklmnopqrstuu0m4FNu/b0Ul0dVXpD5yXn5kdSneXCgS";
  const versions = ["$2a$", "$2x$", "$2y$", "$2$"].map((version) => version + hash.slice(4));
  for (const text of [...versions, `${hash}\n`, `${hash}\r\n\0`, hash.replace("tuu", "tuv")]) {
    assert.equal(await passwords.matches("second", text), true, text);
    assert.equal(await passwords.matches("other", text), false, text);
  }
  for (const text of [` ${hash}`, hash.slice(0, -1), hash.replace("2b", "3b")]) {
    assert.equal(await passwords.matches("second", text), false, text);
  }
});

const skip = process.platform !== "linux" || getPriority() === 19;
test("no thread has a low priority, with which a busy machine would starve it", {
  skip,
}, async () => {
  await passwords.hash("");
  const priorities = readdirSync("/proc/self/task").map((thread) => getPriority(Number(thread)));
  assert.equal(priorities.filter((nice) => nice > getPriority()).length, 0);
});
