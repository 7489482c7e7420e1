/** The steps by which a tag publishes a release. docs/internals/releases.md explains them. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { QUORD_VERSION } from "../../src/common/command-line/version.ts";
import { ROOT } from "../../test/lib/binaries.ts";
import { needPackages } from "../release/system.ts";
import { NPM_FILE, packedSums } from "./files.ts";
import { Forge } from "./forge.ts";
import { chartLayout, imageLayout } from "./layouts.ts";
import { NpmPackage } from "./npm.ts";
import { OciRepository } from "./oci.ts";
import { checkPush } from "./rights.ts";
import { type Names, readNames, setting, TAG, withoutTokens } from "./settings.ts";
import { upload } from "./upload.ts";
import { firstSection } from "./versions.ts";

const USAGE = `usage: node tools/publish/main.ts STEP

  check       compare the tag with the version and the changelog, as the other steps also do
  pack DIR    add the npm package and the chart to the files of \`npm run release\`
  rights DIR  check the files, the tag and the logins, as upload also does, and publish nothing
  upload DIR  publish what is not published yet`;

async function main([step = "", ...dirs]: readonly string[]): Promise<void> {
  if (step === "--help") return console.log(USAGE);
  if (step === "check" && dirs.length === 0) return checkTag();
  if (!["pack", "rights", "upload"].includes(step) || dirs.length !== 1) throw new Error(USAGE);
  checkTag();
  const dir = resolve(dirs[0]!);
  if (step === "rights") {
    await checkRights(dir, readNames());
    return console.log("the logins are accepted");
  }
  if (step === "upload") return uploadAll(dir, readNames());
  // Only this step needs node_modules, so no dependency runs in the job that has the tokens.
  const { pack } = await import("./pack.ts");
  pack(dir, readNames());
}

function checkTag(): void {
  const ref = setting("GITHUB_REF");
  if (ref !== `refs/tags/${TAG}`) throw new Error(`${ref} is not this version's tag, ${TAG}`);
  const title = firstSection(readFileSync(join(ROOT, "CHANGELOG.md"), "utf8"));
  if (title !== QUORD_VERSION) {
    throw new Error(`CHANGELOG.md begins with "${title}", and not with ${QUORD_VERSION}`);
  }
}

async function checkRights(dir: string, names: Names): Promise<{ forge: Forge; npm: NpmPackage }> {
  const forge = new Forge(dir, packedSums(dir, names), names);
  const npm = new NpmPackage(join(dir, NPM_FILE));
  await forge.check();
  await npm.check();
  await checkPush(names.image);
  await checkPush(names.chart);
  return { forge, npm };
}

async function uploadAll(dir: string, names: Names): Promise<void> {
  const { forge, npm } = await checkRights(dir, names);
  needPackages(["skopeo"]);
  const image = new OciRepository({
    ...imageLayout(dir, names),
    repository: names.image,
    tag: TAG,
    hasLatest: true,
  });
  const chart = new OciRepository({
    ...chartLayout(dir, names),
    repository: names.chart,
    tag: QUORD_VERSION,
    hasLatest: false,
  });
  // The draft proves the right to the page, and nobody sees it. Only an upload proves the right to
  // publish on npm, so that is the first public one. The chart needs its image.
  await upload(QUORD_VERSION, [forge, npm, image, chart]);
}

await main(process.argv.slice(2)).catch((error: Error) => {
  console.error(`publish: ${withoutTokens(error.message)}`);
  process.exit(1);
});
