import assert from "node:assert/strict";
import { test } from "node:test";
import { makeConfig } from "../config/config.ts";
import { FlagError, parseFlags } from "../config/flags.ts";
import { bootstrap } from "./bootstrap.ts";

const LINES = { info: () => {}, warn: () => {} };

/** Why these flags found no cluster. */
async function refusal(args: readonly string[]): Promise<string | undefined> {
  const why = await bootstrap(makeConfig(parseFlags(args, {})), LINES).catch(
    (error: unknown) => error,
  );
  if (why instanceof FlagError) {
    assert.equal(why.reportStyle, "start");
    return why.message;
  }
  assert.ok(!(why instanceof Error), String(why));
  return undefined;
}

test("--initial-cluster must name the new member with the URLs that it advertises", async () => {
  const cases: readonly (readonly [string, string])[] = [
    [
      "b=http://localhost:2380",
      `couldn't find local name "m" in the initial cluster configuration`,
    ],
    ["m", "error setting up initial cluster: URL scheme must be http, https, unix, or unixs: "],
    [
      "m=http://localhost:1",
      "--initial-cluster has m=http://localhost:1 but missing from " +
        "--initial-advertise-peer-urls=http://localhost:2380 " +
        '(resolved urls: "http://localhost:2380" != "http://localhost:1")',
    ],
    [
      "m=http://localhost:2380,n=http://localhost:2380",
      "initial cluster m=http://localhost:2380,n=http://localhost:2380 has duplicate url",
    ],
  ];
  for (const [cluster, text] of cases)
    assert.equal(await refusal(["--name=m", `--initial-cluster=${cluster}`]), text);
  assert.equal(await refusal(["--name=m"]), undefined);
  const two = "m=http://localhost:2380,n=http://localhost:1";
  assert.equal(await refusal(["--name=m", `--initial-cluster=${two}`]), undefined);
  assert.equal(
    await refusal(["--name=m", "--initial-advertise-peer-urls=http://localhost:1"]),
    undefined,
  );
  // With the default name, the cluster keeps its default, too.
  assert.match(
    (await refusal(["--initial-advertise-peer-urls=http://localhost:1"]))!,
    /has default=http/,
  );
});
