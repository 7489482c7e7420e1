/**
 * `npm run suite -- stories`: plays the stories of `test/compatibility/story/` with etcd's own raft
 * library. Fails where the library's answer differs.
 *
 *   npm run suite -- stories --write    writes the library's answers into the stories
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { needPeer, ROOT } from "../../lib/binaries.ts";

const { values } = parseArgs({ options: { write: { type: "boolean", default: false } } });
const args = [
  "-stories",
  join(ROOT, "test/compatibility/story"),
  ...(values.write ? ["-rewrite"] : []),
];
const { status } = spawnSync(needPeer("raft-stories"), args, { stdio: "inherit" });
process.exit(status ?? 1);
