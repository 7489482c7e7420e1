/**
 * Runs the commands of docs/guides/security.md for a single member, in their own network namespace.
 *
 *   npm run suite -- guide
 */
import assert from "node:assert/strict";
import { guideCommands } from "../../lib/manual/commands.ts";
import { skip } from "../../lib/cluster/command.ts";
import { ROOT } from "../../lib/binaries.ts";
import { freshDir, run } from "../../lib/processes.ts";

const inNamespace = (script: string) =>
  run("unshare", ["--map-root-user", "--net", "bash", "-ec", `ip link set lo up\n${script}`]);

if ((await inNamespace("true")).code !== 0) skip("needs ip and namespaces");
const guide = guideCommands("docs/guides/security.md");
const blocks = Object.values(guide("Securing a single member", ["certify", "start", "add", "try"]));
const start = `cd "${freshDir()}"; PATH="${ROOT}/bin:$PATH"; trap 'kill $!; wait' EXIT`;
const { stdout, stderr } = await inNamespace([start, ...blocks].join("\n"));
assert.match(stdout, /authentication: on\nMade \d+ changes\nOK\n$/, stderr);
assert.match(stderr, /Error: etcdserver: permission denied\n$/);
console.log("guide: the commands of docs/guides/security.md work");
