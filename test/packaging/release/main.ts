/**
 * `npm run suite -- release-check [DIR] [--previous DEB]`: uses the linux-amd64 files of the release in
 * DIR as users do. Without DIR it first makes them from dist/, with light compression. The upgrade
 * starts from the package DEB, or else from the new package under an older version number.
 */
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { HOST, releaseName } from "../../../tools/release/platforms.ts";
import { needPackages } from "../../../tools/release/system.ts";
import { freshDir } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { buildRelease, needMachines, runChecks, step } from "./checks.ts";

const { values, positionals } = parseArgs({
  options: { previous: { type: "string" } },
  allowPositionals: true,
});
needMachines("release-check");
needProgram("curl");
needProgram("prometheus");
needPackages(["openssl", "python3", "umoci"]);
const dir = resolve(positionals[0] ?? freshDir());
if (positionals.length === 0) {
  buildRelease(dir);
} else {
  // lintian brings a hundred packages and is slow, so it sees only real releases.
  needPackages(["lintian"]);
  step("lintian", ["--allow-root", "--fail-on=error", join(dir, `${releaseName(HOST)}.deb`)]);
}
if (values.previous !== undefined) process.env["QUORD_PREVIOUS_DEB"] = resolve(values.previous);
runChecks(dir, "*.check.ts");
