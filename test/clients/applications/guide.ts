/** Types the commands of the guide to applications. */
import { join } from "node:path";
import { ROOT } from "../../lib/binaries.ts";
import { freshDir } from "../../lib/processes.ts";
import { blocksOf, hasNamespaces, quoted, runBlocks } from "../../packaging/package/readme.ts";

export const GUIDE = join(ROOT, "docs/guides/applications.md");

export async function checkGuide(): Promise<void> {
  if (!(await hasNamespaces())) {
    console.log("skipped: the guide needs ip and namespaces");
    return;
  }
  const code = `export PATH="$PWD/bin:$PATH" TMPDIR=${quoted(freshDir())}`;
  await runBlocks(ROOT, [{ language: "sh", code }, ...blocksOf(GUIDE)]);
}
