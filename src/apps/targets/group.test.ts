import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { test, type TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";
import * as fc from "fast-check";
import { Disk, type Listing } from "./testkit.ts";

const WRITES = [
  "open",
  "writeFile",
  "rename",
  "rm",
  "rmdir",
  "unlink",
  "mkdir",
  "symlink",
] as const;

/** After `callsLeft` further calls, no call changes the disk any more, as after kill -9. */
function mortal(t: TestContext) {
  const process = { callsLeft: Infinity };
  for (const name of WRITES) {
    const call = fs[name] as (...args: unknown[]) => Promise<unknown>;
    t.mock.method(fs, name, (...args: unknown[]) =>
      process.callsLeft-- > 0 ? call(...args) : Promise.reject(new Error("killed")),
    );
  }
  syncBuiltinESMExports();
  t.after(() => (t.mock.restoreAll(), syncBuiltinESMExports()));
  return process;
}

/** Leaves out each name that needs a folder where an earlier name is a file, or the reverse. */
function possible(pairs: readonly (readonly [string, string])[]): Listing {
  const listing: Listing = {};
  const isWithin = (a: string, b: string) => `${a}/`.startsWith(`${b.replace(/\/$/, "")}/`);
  for (const [name, text] of pairs)
    if (!Object.keys(listing).some((it) => isWithin(it, name) || isWithin(name, it)))
      listing[name] = name.endsWith("/") ? "" : text;
  return listing;
}

const NAMES = ["a", "b", "a/", "a/b", "a/c/", "a/c/d", "b/a", "link", "link/a", "A", "Icon\r"];
const listings = fc
  .array(fc.tuple(fc.constantFrom(...NAMES), fc.constantFrom("1", "2", "#!1", "")), {
    maxLength: 6,
  })
  .map(possible);
const steps = fc.record({
  tree: listings,
  kind: fc.constantFrom("keys", "keys", "stage", "unstage"),
  killAfter: fc.option(fc.nat(40)),
  killRecoveryAfter: fc.nat(12),
});

test("a folder has its old tree or the new one, wherever the agent is killed", async (t) => {
  const process = mortal(t);
  const property = fc.asyncProperty(fc.array(steps, { maxLength: 6, size: "max" }), async (all) => {
    const disk = new Disk({ own: "0", link: "-> own" });
    let beforeStage: Listing | undefined;
    let hasLink = true;
    for (const { tree, kind, killAfter, killRecoveryAfter } of all) {
      const old = disk.listing;
      const takesLink = Object.keys(tree).some((name) => name.startsWith("link"));
      const made: Listing = { own: "0", ...(hasLink && !takesLink && { link: "-> own" }), ...tree };
      const wanted: Listing = kind === "unstage" ? (beforeStage ?? old) : made;
      const run = () =>
        kind === "unstage" ? disk.unstage() : disk.put(tree, { isStaged: kind === "stage" });
      await disk.target.state.remove("reload");
      if (killAfter !== null) {
        process.callsLeft = killAfter;
        await run().catch(() => {});
        process.callsLeft = killRecoveryAfter;
        await disk.restart().catch(() => {});
        process.callsLeft = Infinity;
        await disk.restart();
        if (!isDeepStrictEqual(disk.listing, old)) assert.deepEqual(disk.listing, wanted);
      }
      await run();
      assert.deepEqual(disk.listing, wanted);
      if (!isDeepStrictEqual(old, wanted)) assert.ok(await disk.target.state.has("reload"));
      const kept = readdirSync(await disk.target.state.make());
      assert.deepEqual(new Set(kept).difference(new Set(["manifest", "reload"])), new Set());
      beforeStage = kind === "stage" ? (beforeStage ?? old) : undefined;
      if (kind === "keys" && takesLink) hasLink = false;
    }
  });
  await fc.assert(property, { numRuns: 60 });
});
