import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import type { Stage } from "../rollouts/index.ts";
import { planOf } from "./plan.ts";
import { DEFAULT_PACE, type Request } from "./request.ts";
import type { Found } from "./stage-keys.ts";
import { subjectOf } from "./subject.ts";
import { readingOf, STAGE, STAGED } from "./testkit.ts";

const FILE = { ...STAGE.changes[0]!, present: textToBytes("old"), staged: textToBytes("new") };
const files = new Map([[FILE.key, FILE.staged]]);
const FRESH = { name: STAGE.name, id: "s2", owner: "o2", openedAt: 1 };
const NO_STAGE: Found = { revision: 9, open: undefined, ended: undefined, isUnknown: false };
const FLEET = { m10: {}, m2: {}, m1: {}, m3: {} };

function withStage(change: Partial<Stage> = {}, overtaken: string[] = []): Found {
  return { ...NO_STAGE, open: { stage: { ...STAGE, ...change }, revision: 9, overtaken } };
}

interface Given extends Partial<Parameters<typeof subjectOf>[1]> {
  readonly found?: Found;
  readonly rows?: Parameters<typeof readingOf>[0];
  readonly silent?: readonly string[];
}

function plan(request: Request, given: Given = {}) {
  const { found = NO_STAGE, rows = FLEET, silent = [], staged = [FILE] } = given;
  const wanted = request.files && (given.wanted ?? [FILE]);
  return planOf(
    subjectOf(found, { wanted, staged }, request, FRESH),
    request,
    readingOf(rows),
    silent,
  );
}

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
  const { batches, stage } = plan({ files, pace: { batch: "2" } });
  assert.deepEqual(batches, [["m1"], ["m2", "m3"], ["m10"]]);
  assert.deepEqual(
    [stage.changes[0]!.base, stage.batches, stage.pace.holdMs],
    [7, [], DEFAULT_PACE.holdMs],
  );
  const repair = plan({ files }, { rows: { ...FLEET, m3: { state: "failed", reason: "check" } } });
  assert.deepEqual(repair.batches.flat(), ["m3", "m1", "m2", "m10"]);
  assert.deepEqual(repair.failed, [{ machine: "m3", reason: "check" }]);
});

test("a new file needs machines, and no open stage of other files", () => {
  refuses({ files }, { rows: {} }, "noMachines");
  const staged = [{ ...FILE, staged: textToBytes("other") }];
  refuses({ files }, { found: withStage(), staged }, "stageOpen");
  refuses({ files }, { found: { ...NO_STAGE, isUnknown: true } }, "unknownRecord");
  assert.equal(plan({ files }, { found: withStage() }).stage.id, STAGE.id);
});

test("enough machines must take stages, and one of them each key that a machine follows", () => {
  const plain = { takesStages: undefined };
  refuses({ files }, { rows: { m1: plain, m2: { changed: [] } } }, "untried", "m1");
  refuses({ files, min: 2 }, { rows: { m1: plain, m2: {} } }, "tooFew");
  refuses({ files, skip: ["m1"] }, { rows: { m1: {}, m2: { changed: [] } } }, "untried", "m1");
  refuses({ files, min: 2, skip: ["m1"] }, { rows: { m1: {}, m2: {} } }, "tooFew");
  const { batches, unfollowed } = plan({ files }, { rows: { m1: { changed: [] } } });
  assert.deepEqual([batches, unfollowed], [[], [FILE.key]]);
});

test("a machine that is silent or may not read the stage must be skipped", () => {
  const rows = { ...FLEET, m3: { takesStages: false } };
  refuses({ files }, { silent: ["m10", "m2"] }, "silent", "m2", "m10");
  refuses({ files }, { rows }, "mayNotReadStage", "m3");
  const { batches, reporting } = plan({ files, skip: ["m2", "m3"] }, { rows, silent: ["m2"] });
  assert.deepEqual([batches.flat(), reporting], [["m1", "m10"], 2]);
});

test("a trial concerns only its machines, which must report and take stages", () => {
  const rows = { ...FLEET, m3: { takesStages: undefined } };
  assert.deepEqual(plan({ files, machines: ["m2"] }, { silent: ["m1"] }).batches, [["m2"]]);
  refuses({ files, machines: ["m1", "m4"] }, {}, "unknown", "m4");
  refuses({ files, machines: ["m3"] }, { rows }, "takeNoStages", "m3");
});

test("the key's own file needs no batch", () => {
  const { isUnchanged, batches } = plan({ files }, { wanted: [], rows: { m1: { changed: [] } } });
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

test("a stage cannot go on if it has ended or was overtaken, or lacks a file or a machine", () => {
  refuses({}, {}, "noStage");
  refuses({}, { found: withStage({}, ["shop/b"]) }, "overtaken");
  refuses({}, { found: withStage(), staged: [{ ...FILE, staged: undefined }] }, "fileChanged");
  refuses({}, { found: withStage({ batches: [["away"]] }) }, "silent", "away");
});
