import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { PeerFeaturesFile } from "./peer-features.ts";

test("the last features of peers are kept, and a bad file or disk only loses them", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "quord-features-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const warnings: string[] = [];
  const file = new PeerFeaturesFile(dir, { warn: (text) => void warnings.push(text) });
  const features = new Map([
    [2n ** 64n - 1n, { raisesLearnersMax: true }],
    [2n, { raisesLearnersMax: false }],
  ]);
  file.write(new Map([[2n, { raisesLearnersMax: true }]]));
  file.write(features);
  assert.deepEqual(await file.read(), features);
  for (const text of [
    "",
    "null",
    '{"version":1,"peers":{"2":null}}',
    '{"version":1,"peers":{"2":{"raisesLearnersMax":1}}}',
    '{"version":2,"peers":{"2":{"raisesLearnersMax":true}}}',
  ]) {
    writeFileSync(join(dir, "peer-features"), text);
    assert.equal((await file.read()).size, 0);
  }
  rmSync(dir, { recursive: true });
  file.write(features);
  assert.deepEqual([(await file.read()).size, warnings.length], [0, 1]);
});
