/** The two files of a release that name the repository: the npm package and the chart. */
import { appendFileSync, cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { ROOT } from "../../test/lib/binaries.ts";
import { freshDir } from "../../test/lib/processes.ts";
import { CHART, needHelm } from "../../test/packaging/deploy/helm.ts";
import { run } from "../release/system.ts";
import { tar } from "../release/tar.ts";
import { builtFiles, CHART_FILE, checkedSums, imageLine, NPM_FILE, sumOf, SUMS } from "./files.ts";
import { NPM_NAME } from "./npm-name.ts";
import type { Names } from "./settings.ts";

/** Both npm and helm give their output this name, if their manifests have the right version. */
const PACKED = `quord-${QUORD_VERSION}.tgz`;

/** Adds both files and their checksums to what `npm run release` has just built in `dir`. */
export function pack(dir: string, names: Names): void {
  if (readFileSync(join(dir, SUMS), "utf8").includes(NPM_FILE)) {
    // A second pack would give other bytes, and the first may be published.
    return console.log(`${dir} is packed already`);
  }
  checkedSums(dir, builtFiles(dir));
  packNpm(join(dir, NPM_FILE), { name: NPM_NAME, source: names.source });
  packChart(join(dir, CHART_FILE), names);
  const lines = [NPM_FILE, CHART_FILE].map((name) => `${sumOf(dir, name)}  ${name}\n`);
  appendFileSync(join(dir, SUMS), lines.join(""));
  console.log(`packed ${NPM_FILE} and ${CHART_FILE} for ${names.source}`);
}

/**
 * Writes the npm package under `name`, with the `repository` that npm's provenance needs. Both are
 * set only in the tarball, so the checkout stays clean.
 */
export function packNpm(out: string, { name, source }: { name: string; source: string }): void {
  const cwd = freshDir();
  run(["npm", "pack", "--ignore-scripts", `--pack-destination=${cwd}`], { cwd: ROOT });
  const paths = run(["tar", "-xpvf", PACKED], { cwd }).trimEnd().split("\n");
  const repository = { type: "git", url: `git+${source}.git` };
  edit(join(cwd, "package/package.json"), (text) => {
    return `${JSON.stringify({ ...JSON.parse(text), name, repository }, undefined, 2)}\n`;
  });
  tar(cwd, ["--create", "--gzip", "--format=ustar", "--file", out, ...paths]);
}

function packChart(out: string, { source, image }: Names): void {
  const cwd = freshDir();
  cpSync(CHART, join(cwd, "quord"), { recursive: true });
  edit(join(cwd, "quord/values.yaml"), (text) =>
    text.replace(imageLine("quord"), imageLine(image)),
  );
  appendFileSync(join(cwd, "quord/Chart.yaml"), `sources: ${JSON.stringify([source])}\n`);
  run([needHelm(), "package", "quord", `--app-version=${QUORD_VERSION}`], { cwd });
  cpSync(join(cwd, PACKED), out);
}

function edit(path: string, change: (text: string) => string): void {
  writeFileSync(path, change(readFileSync(path, "utf8")));
}
