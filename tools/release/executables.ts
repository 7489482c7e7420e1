/** Makes the two executables of a platform: a stripped Node with a blob inside. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { compiledBlobs, type Pair, portableBlobs } from "./blobs.ts";
import { npmPackage } from "./downloads.ts";
import { type Constructor, Elf } from "./elf.ts";
import { signAdHoc } from "./mach-o.ts";
import type { Darwin, Linux, Platform } from "./platforms.ts";
import { compilePrelude } from "./prelude.ts";
import { smokeTest } from "./smoke-test.ts";
import { run, writeTree } from "./system.ts";

/**
 * Node looks for a resource of this name if its fuse is set: the fuse is a marker string in the
 * binary, followed by `:1`.
 */
const RESOURCE = "NODE_SEA_BLOB";
const FUSE = "NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2";

/** The contents of the executables, and the license and version of the Node in them. */
export interface Executables extends Pair<Buffer> {
  readonly nodeLicense: Buffer;
  readonly nodeVersion: string;
}

/** Builds the executables from dist/, and runs them. Rejects if their output is wrong. */
export function buildExecutables(platform: Platform): Promise<Executables> {
  return platform.os === "linux" ? forLinux(platform) : forDarwin(platform);
}

async function forLinux(platform: Linux): Promise<Executables> {
  const folder = npmPackage(platform.node);
  const node = join(folder, "bin/node");
  run([`${platform.triplet}-strip`, node]);
  const blobs = await compiledBlobs(["env", ...platform.emulator, node]);
  const server = injectElf(node, blobs.server, compilePrelude(platform, node, { isServer: true }));
  const tools = injectElf(node, blobs.tools, compilePrelude(platform, node, { isServer: false }));
  await smokeTest({ server, tools }, platform.emulator);
  return { server, tools, ...aboutNode(folder) };
}

async function forDarwin(platform: Darwin): Promise<Executables> {
  const folder = npmPackage(platform.standIn);
  const standIn = join(folder, "bin/node");
  const { server, tools } = portableBlobs([standIn]);
  await smokeTest({ server: injectElf(standIn, server), tools: injectElf(standIn, tools) }, []);
  const node = join(npmPackage(platform.node), "bin/node");
  run(["llvm-strip", "--discard-all", node]);
  return {
    server: signAdHoc(await injectMachO(node, server), "quord"),
    tools: signAdHoc(await injectMachO(node, tools), "quordctl"),
    ...aboutNode(folder),
  };
}

/** Reads the license and the version from an unpacked npm package of Node. */
function aboutNode(folder: string): Pick<Executables, "nodeLicense" | "nodeVersion"> {
  const { version } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  return { nodeLicense: readFileSync(join(folder, "LICENSE")), nodeVersion: version };
}

/** postject could add the blob, but not the prelude. */
function injectElf(node: string, blob: Buffer, prelude?: Constructor): Buffer {
  const file = new Elf(readFileSync(node)).extended({ name: RESOURCE, data: blob }, prelude);
  const fuse = file.indexOf(`${FUSE}:0`);
  if (fuse < 0) throw new Error(`${node} has no fuse for single executables`);
  file.write(`${FUSE}:1`, fuse);
  return file;
}

/** postject also removes the old signature. */
async function injectMachO(node: string, blob: Buffer): Promise<Buffer> {
  const { inject } = createRequire(import.meta.url)(npmPackage("postject@1.0.0-alpha.6"));
  const copy = join(writeTree({ node: readFileSync(node) }), "node");
  await inject(copy, RESOURCE, blob, { sentinelFuse: FUSE, machoSegmentName: "NODE_SEA" });
  return readFileSync(copy);
}
