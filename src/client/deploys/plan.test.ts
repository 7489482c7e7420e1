import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import type { api } from "../../wire/proto/index.ts";
import { encodeStage, sha256Of, type Stage } from "../rollouts/index.ts";
import { DEFAULT_PACE, planOf, type Request, subjectOf } from "./plan.ts";
import type { Found } from "./stage-keys.ts";
import { readingOf, STAGE, STAGED } from "./testkit.ts";

const [OLD, file] = [textToBytes("old"), textToBytes("new")];
const FRESH = { id: "s2", owner: "o2", openedAt: 1 };
const pair = (value: Uint8Array): api.KeyValue => ({ value, modRevision: 7 }) as api.KeyValue;
const NO_STAGE: Found = { key: pair(OLD), record: undefined, file: undefined };
const FLEET = { m10: {}, m2: {}, m1: {}, m3: {} };

function withStage(change: Partial<Stage> = {}): Found {
  const record = encodeStage({ ...STAGE, sha256: sha256Of(file), ...change });
  return { key: pair(OLD), record: pair(record), file: pair(file) };
}

interface Given {
  readonly found?: Found;
  readonly rows?: Parameters<typeof readingOf>[0];
  readonly silent?: readonly string[];
}

const plan = (request: Request, { found = NO_STAGE, rows = FLEET, silent = [] }: Given = {}) =>
  planOf(subjectOf(found, request, FRESH), request, readingOf(rows), silent);

function refuses(request: Request, given: Given, kind: string, ...machines: string[]): void {
  assert.throws(
    () => plan(request, given),
    ({ refusal }: { refusal: { kind: string; machines?: string[] } }) => {
      assert.deepEqual([refusal.kind, ...(refusal.machines ?? [])], [kind, ...machines]);
      return true;
    },
  );
}

test("machines get the file in the natural order of their names, the failed ones first", () => {
  const { batches, stage } = plan({ file, pace: { batch: "2" } });
  assert.deepEqual(batches, [["m1"], ["m2", "m3"], ["m10"]]);
  assert.deepEqual([stage.base, stage.batches, stage.pace.holdMs], [7, [], DEFAULT_PACE.holdMs]);
  const repair = plan({ file }, { rows: { ...FLEET, m3: { state: "failed", reason: "check" } } });
  assert.deepEqual(repair.batches.flat(), ["m3", "m1", "m2", "m10"]);
  assert.deepEqual(repair.failed, [{ machine: "m3", reason: "check" }]);
});

test("a new file needs a key, machines, and no other open stage", () => {
  refuses({ file }, { found: { ...NO_STAGE, key: undefined } }, "keyMissing");
  refuses({ file }, { rows: {} }, "noMachines");
  refuses({ file }, { found: withStage() }, "stageOpen");
  refuses({ file }, { found: { ...NO_STAGE, record: pair(OLD) } }, "unknownRecord");
  assert.equal(plan({ file }, { found: withStage({ base: 6 }) }).stage.id, FRESH.id);
});

test("a machine that is silent or may not read the stage must be skipped", () => {
  const rows = { ...FLEET, m3: { takesStages: false } };
  refuses({ file }, { silent: ["m10", "m2"] }, "silent", "m2", "m10");
  refuses({ file }, { rows }, "mayNotReadStage", "m3");
  const { batches, reporting } = plan({ file, skip: ["m2", "m3"] }, { rows, silent: ["m2"] });
  assert.deepEqual([batches.flat(), reporting], [["m1", "m10"], 2]);
});

test("a trial concerns only its machines, which must report and take stages", () => {
  const rows = { ...FLEET, m3: { takesStages: undefined } };
  assert.deepEqual(plan({ file, machines: ["m2"] }, { silent: ["m1"] }).batches, [["m2"]]);
  refuses({ file, machines: ["m1", "m4"] }, {}, "unknown", "m4");
  refuses({ file, machines: ["m3"] }, { rows }, "takeNoStages", "m3");
});

test("the key's own file needs no batch", () => {
  const { isUnchanged, batches } = plan({ file: OLD });
  assert.deepEqual([isUnchanged, batches], [true, []]);
});

test("an open stage goes on under a new owner, with its own pace unless another is given", () => {
  const found = withStage({ batches: [["m2"]], skipped: ["m10"] });
  const rows = { ...FLEET, m2: STAGED };
  const { stage, named, batches } = plan({ pace: { batch: "2" } }, { found, rows });
  assert.deepEqual([named, batches], [["m2"], [["m1", "m3"]]]);
  assert.deepEqual(
    [stage.id, stage.owner, stage.pace],
    ["s1", "o2", { ...STAGE.pace, batch: "2" }],
  );
});

test("a stage cannot go on if it has ended or failed, or lacks its file or a named machine", () => {
  refuses({}, {}, "noStage");
  refuses({}, { found: withStage({ base: 6 }) }, "noStage");
  refuses({}, { found: withStage({ failure: "aborted" }) }, "stageFailed");
  refuses({}, { found: { ...withStage(), file: undefined } }, "fileChanged");
  refuses({}, { found: { ...withStage(), file: pair(OLD) } }, "fileChanged");
  refuses({}, { found: withStage({ batches: [["away"]] }) }, "silent", "away");
});
