/** Programs that are installed into the interop cache at their first use. */
import { existsSync, renameSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../../../tools/release/system.ts";
import { interopBin } from "../../lib/binaries.ts";
import { skip } from "../../lib/cluster/command.ts";
import { condaProgram } from "../../lib/conda.ts";
import { freshDir } from "../../lib/processes.ts";

const GITEA = { spec: "gitea=1.25.5", folder: "gitea-1.25.5", program: "gitea" };
const VERSIONS = { verdaccio: "6.10.4", pnpm: "10.34.10", npm: "12.2.3" } as const;

export function needGitea(): string {
  return condaProgram(GITEA) ?? skip("needs micromamba");
}

export function needNpmProgram(name: keyof typeof VERSIONS): string {
  const folder = join(interopBin(), "..", `${name}-${VERSIONS[name]}`);
  if (!existsSync(folder)) {
    const prefix = freshDir(dirname(folder));
    const flags = [`--prefix=${prefix}`, "--ignore-scripts", "--no-audit"];
    run(["npm", "install", ...flags, `${name}@${VERSIONS[name]}`]);
    renameSync(prefix, folder);
  }
  return join(folder, "node_modules/.bin", name);
}
