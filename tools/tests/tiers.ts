/** Divides the files of tests between `npm run test:unit` and `npm run test:integration`. */
import { MODULES } from "../tidy/modules.ts";
import { filesUnder } from "./select.ts";

export const TIERS = ["unit", "integration"] as const;
export type Tier = (typeof TIERS)[number];

/** The core: the modules without I/O of their own, all of replication, and their simulations. */
const CORE: readonly string[] = [
  ...MODULES.filter(({ kind }) => kind !== "edge").map(({ path }) => path),
  "src/state",
  "src/consensus",
  "src/server/members-file",
  "test/reliability/sim/cluster",
  "test/reliability/sim/damage",
  "test/reliability/sim/member",
  "test/reliability/sim/members-file",
  "test/compatibility/story",
];

/** A file in the core that starts a program, or takes long, has a line that starts like this. */
const INTEGRATION = /^\/\/ Integration test: /m;

/** `file` starts at the root of the checkout, and `read` returns its text. */
export function tierOf(file: string, read: (file: string) => string): Tier {
  const isCore = filesUnder(CORE, [file]).length > 0;
  return isCore && !INTEGRATION.test(read(file)) ? "unit" : "integration";
}
