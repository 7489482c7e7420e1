/**
 * `npm run suite -- h2spec`: checks with h2spec how well the client port conforms to HTTP/2. A few cases may
 * fail.
 */
import { spawnSync } from "node:child_process";
import { EXIT_SKIPPED, peer } from "../../lib/binaries.ts";
import { freshDir, startMember } from "../../lib/processes.ts";

/** h2spec 2.2.1 has 145 cases. */
const PASSED_MIN = 140;

const h2spec = peer("h2spec");
if (h2spec === undefined) {
  process.stdout.write("skipped: h2spec not found; run: npm run interop\n");
  process.exit(EXIT_SKIPPED);
}
const member = await startMember("quord", { dir: freshDir() });
const [host, port] = member.endpoint.split(":");
const { stdout } = spawnSync(h2spec, ["-h", host!, "-p", port!, "--timeout", "2"], {
  encoding: "utf8",
});
await member.kill();
const [, total = "0", passed = "0"] = /(\d+) tests, (\d+) passed/.exec(stdout) ?? [];
process.stdout.write(stdout.slice(stdout.indexOf("Failures:")));
process.stdout.write(`h2spec: ${passed} of ${total} passed, ${PASSED_MIN} are needed\n`);
process.exit(Number(passed) >= PASSED_MIN ? 0 : 1);
