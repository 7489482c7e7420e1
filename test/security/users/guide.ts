/**
 * Runs the commands of docs/guides/security.md as they are written, in their own network namespace.
 *
 *   npm run suite -- guide
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { skip } from "../../lib/cluster/command.ts";
import { ROOT } from "../../lib/binaries.ts";
import { freshDir, run } from "../../lib/processes.ts";

const inNamespace = (script: string) =>
  run("unshare", ["--map-root-user", "--net", "bash", "-ec", `ip link set lo up\n${script}`]);

if ((await inNamespace("true")).code !== 0) skip("needs ip and namespaces");
const page = readFileSync(join(ROOT, "docs/guides/security.md"), "utf8");
const blocks = [...page.matchAll(/^```sh\n(.*?)^```/gms)].map(([, block]) => block);
const start = `cd "${freshDir()}"; PATH="${ROOT}/bin:$PATH"; trap 'kill $!; wait' EXIT`;
const { stdout, stderr } = await inNamespace([start, ...blocks].join("\n"));
assert.match(stdout, /authentication: on\nMade \d+ changes\nOK\n$/, stderr);
assert.match(stderr, /Error: etcdserver: permission denied\n$/);
console.log("guide: the commands of docs/guides/security.md work");
