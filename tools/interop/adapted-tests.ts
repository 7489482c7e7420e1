/** Adapts a copy of etcd's test module at build time, so that the repository has none of its code. */
import { execFileSync } from "node:child_process";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { interopBin } from "../../test/lib/binaries.ts";
import { applyEdits, type Edit } from "../../test/lib/editing/edits.ts";

export const SUITE = "go.etcd.io/etcd/tests/v3";

export interface Adaptation {
  /** A folder beside this file. Its files are added to the module, under the same paths. */
  readonly added: string;
  readonly edits: readonly Edit[];
}

/** Makes the copy, and returns the flag with which `go` uses it in the module at `cwd`. */
export function adaptTests(cwd: string, { added, edits }: Adaptation): string {
  const go = (...args: string[]): string => execFileSync("go", args, { cwd, encoding: "utf8" });
  // The path is always the same, because it is part of the keys in Go's build cache.
  const work = join(interopBin(), "..", `${added}.source`);
  const copy = join(work, "tests");
  rmSync(work, { recursive: true, force: true });
  cpSync(JSON.parse(go("mod", "download", "-json", SUITE)).Dir, copy, { recursive: true });
  execFileSync("chmod", ["-R", "u+w", copy]);
  cpSync(join(import.meta.dirname, added), copy, { recursive: true });
  for (const [path, own] of Map.groupBy(edits, ({ file }) => join(copy, file)))
    writeFileSync(path, applyEdits(readFileSync(path, "utf8"), own));
  for (const file of ["go.mod", "go.sum"]) cpSync(join(cwd, file), join(work, file));
  go("mod", "edit", `-replace=${SUITE}=${copy}`, join(work, "go.mod"));
  return `-modfile=${join(work, "go.mod")}`;
}
