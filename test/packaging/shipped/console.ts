/** The console of an installation: both commands find its bundle, and every file of its page. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Caller } from "../../clients/console/caller.ts";
import { ROOT } from "../../lib/binaries.ts";
import { Daemon } from "../../lib/daemon.ts";
import { freePortPair, freshDir } from "../../lib/processes.ts";
import type { Installation } from "./tls.ts";

const ASSETS = join(ROOT, "dist/console/assets");
const LINK = /http:\S+#code=\w+(?=\n)/;

export function testConsole({ name, bin, library }: Installation): void {
  void test(`the console of ${name}`, async (t) => {
    const port = await freePortPair();
    const lines = [
      ["quord", "dev", "--members=1", `--port=${port}`, `--data-dir=${freshDir()}`],
      ["quordctl", "console", `--endpoints=127.0.0.1:${port}`],
    ];
    for (const [command, ...args] of lines) {
      const daemon = new Daemon("env", [
        `QUORD_NODE=${library?.node ?? ""}`,
        join(bin, command!),
        ...args,
      ]);
      t.after(() => daemon.stop());
      await daemon.until(() => LINK.test(daemon.log));
      const caller = await Caller.of(LINK.exec(daemon.log)![0]);
      assert.equal(await caller.status("PUT /v1/keys/a"), 200);
      // An export needs the bundle of the thread.
      assert.match((await caller.ask("GET /api/export?format=env")).text, /"count":1/);
      assert.match((await caller.ask("GET /")).text, /<script type="module" src="\.\/assets\//);
      for (const file of readdirSync(ASSETS)) {
        const { bytes } = await caller.ask(`GET /assets/${file}`);
        assert.ok(bytes.equals(readFileSync(join(ASSETS, file))), file);
      }
      assert.doesNotMatch(daemon.log, /^\(node:/m);
    }
  });
}
