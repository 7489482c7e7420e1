import assert from "node:assert/strict";
import { test } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import { optionsOf, readFlags } from "./flags.ts";

async function retentionOf(...flags: string[]): Promise<unknown[]> {
  const set = readFlags(["--to=/nowhere", ...flags], {});
  const options = await optionsOf(set, { env: {}, logger: new Logger({ level: "fatal" }) });
  return [options.retentionMs, options.mayShorten];
}

test("only a retention that is given has a say, and only the flag lets it shorten", async () => {
  assert.deepEqual(await retentionOf(), [undefined, false]);
  assert.deepEqual(await retentionOf("--retention=0"), [Infinity, false]);
  assert.deepEqual(await retentionOf("--retention=1s", "--shorten-retention"), [1000, true]);
  await assert.rejects(retentionOf("--shorten-retention"), /needs --retention/);
});
