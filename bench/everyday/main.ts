/**
 * Three members at everyday load, beside etcd. All clusters run at the same time, so other work on
 * the machine affects them alike. Without the name of a part, all parts run.
 *
 *   npm run bench -- everyday cost [--rate 8,80] [--warm CALLS] [--settle 20] [--seconds 120]
 *   npm run bench -- everyday lone [--warm 10000] [--rounds 15] [--seconds OF_A_ROUND]
 *   npm run bench -- everyday disks [--disk 100iops,300iops,10ms] [--rate 40] [--warm 3000]
 *                                   [--seconds 60] [--callers 64]
 *   npm run bench -- everyday full [--warm 30000] [--rounds 5]
 *
 * `--warm` is a number of calls. Each `--against` adds a cluster of a commit, or of the folder of a
 * built checkout. `--no-etcd` leaves etcd's out.
 */
import { needPeer } from "../../test/lib/binaries.ts";
import { cost } from "./cost.ts";
import { disks } from "./disks.ts";
import { full } from "./full.ts";
import { lone } from "./lone.ts";
import { chosenContenders, chosenParts, refuse } from "./options.ts";
import { enterOwnMounts } from "./volume.ts";

const PARTS = new Map(Object.entries({ cost, lone, disks, full }));
const NAMES = [...PARTS.keys()];

const parts = (chosenParts.length > 0 ? chosenParts : NAMES).map(
  (name) => PARTS.get(name) ?? refuse(`There is no part "${name}", only ${NAMES.join(", ")}.`),
);
needPeer("objects");
enterOwnMounts();
const contenders = chosenContenders();
for (const part of parts) await part(contenders);
process.exit(0);
