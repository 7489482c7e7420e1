/**
 * `npm run suite -- sites [DIR]`: runs `two-sites.ts` with the Debian package of the release in
 * DIR. Without DIR it first makes one from dist/.
 */
import { resolve } from "node:path";
import { needPackages } from "../../../tools/release/system.ts";
import { freshDir } from "../../lib/processes.ts";
import { buildRelease, needMachines, runChecks } from "./checks.ts";

needMachines("sites");
needPackages(["curl", "vde-switch", "vde-wirefilter"]);
const given = process.argv[2];
const dir = resolve(given ?? freshDir());
if (given === undefined) buildRelease(dir);
runChecks(dir, "two-sites.ts");
