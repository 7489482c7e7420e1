import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../../test/lib/binaries.ts";
import { run } from "../../../test/lib/processes.ts";

test("the test server restarts and restores with the paths of Windows", async () => {
  // The bundle gets Node's modules through this function, while Node keeps its own paths.
  const script = `
    const { getBuiltinModule } = process;
    process.getBuiltinModule = (name) => getBuiltinModule(name.replace(/path$/, "path/win32"));
    Object.defineProperty(process, "platform", { value: "win32" });
    require(process.argv[1]).startTestServer().then(async (server) => {
      await server.restart();
      await server.restore(await server.snapshot());
      process.stdout.write("restored", () => process.exit());
    });`;
  const ran = await run(process.execPath, ["-e", script, join(ROOT, "dist/testing.cjs")]);
  assert.equal(ran.stdout, "restored", ran.stderr);
});
