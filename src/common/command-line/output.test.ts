import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { test } from "node:test";

const OUTPUT = new URL("./output.ts", import.meta.url).href;

/** A program whose outputs are pipes. */
function program(body: string) {
  const code = `import { Descriptor } from ${JSON.stringify(OUTPUT)};
    const out = new Descriptor(1);
    ${body}
    await out.flushed();
    process.exit(7);`;
  return spawn(process.execPath, ["--input-type=module", "--eval", code], {
    stdio: ["ignore", "pipe", "inherit"],
  });
}

test("all output goes through a slow pipe before the program ends", async () => {
  const child = program('out.write("start\\n"); out.write(Buffer.alloc(300_000, 120));');
  let bytes = 0;
  for await (const chunk of child.stdout) {
    bytes += (chunk as Buffer).length;
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  assert.equal(bytes, 300_006);
  assert.equal(child.exitCode ?? (await once(child, "close"))[0], 7);
});

test("a program ends without a message when its reader is gone", async () => {
  const child = program('for (;;) out.write("x".repeat(10_000));');
  await once(child.stdout, "data");
  child.stdout.destroy();
  assert.deepEqual(await once(child, "close"), [141, null]);
});

test("a full disk on standard output ends the program with a message; on standard error it does not", async () => {
  const { status, stderr } = runInto("/dev/full", 1);
  assert.deepEqual([status, stderr], [6, "Error: write /dev/stdout: no space left on device\n"]);
  assert.deepEqual(runInto("/dev/full", 2), { status: 7, stderr: "" });
});

/** Runs a program that writes a line to this file, as descriptor `fd`, and ends with status 7. */
function runInto(file: string, fd: 1 | 2): { status: number | null; stderr: string } {
  const code = `import { Descriptor } from ${JSON.stringify(OUTPUT)};
    new Descriptor(${fd}).write("x\\n");
    process.exit(7);`;
  const full = openSync(file, "a");
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", code], {
    stdio: ["ignore", fd === 1 ? full : "pipe", fd === 2 ? full : "pipe"],
  });
  closeSync(full);
  return { status, stderr: String(stderr ?? "") };
}
