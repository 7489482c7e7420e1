/** `npm run suite -- sites`: makes the Debian package, and runs `two-sites.ts` with it. */
import { needPackages } from "../../../tools/release/system.ts";
import { freshDir } from "../../lib/processes.ts";
import { buildRelease, needMachines, runChecks } from "./checks.ts";

needMachines("sites");
needPackages(["curl", "vde-switch", "vde-wirefilter"]);
const dir = freshDir();
buildRelease(dir);
runChecks(dir, "two-sites.ts");
