import assert from "node:assert/strict";
import { test } from "node:test";
import { RepeatedFailures } from "./repeated-failures.ts";

test("a failure is new once for each change of its message, and ends once", () => {
  const failures = new RepeatedFailures();
  const news = ["a", "a", "b"].map((message) => failures.isNew({ message }));
  assert.deepEqual(news, [true, false, true]);
  assert.deepEqual([failures.end(), failures.end()], [true, false]);
});

test("subjects beyond the bound are not reported until the others are forgotten", () => {
  const failures = new RepeatedFailures(2);
  const news = ["a", "a", "b", "c"].map((subject) => failures.isNew({ subject }));
  assert.deepEqual(news, [true, false, true, false]);
  failures.clear();
  assert.ok(failures.isNew({ subject: "c" }));
});
