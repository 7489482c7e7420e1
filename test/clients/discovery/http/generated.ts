/**
 * Generates a Python client from `/v1/openapi.json`, and calls every operation with it. pip
 * installs the generator into a temporary folder.
 *
 *   npm run suite -- generated
 */
import { execFileSync, spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { EXIT_SKIPPED } from "../../../lib/binaries.ts";
import { freshDir, startMember } from "../../../lib/processes.ts";
import { needProgram } from "../../../lib/system-programs.ts";
import { ApiClient } from "../../../lib/clients/api-client.ts";

const REQUIREMENTS = join(import.meta.dirname, "generator-requirements.txt");
const IS_FIT = "import pip, sys; assert sys.version_info >= (3, 11)";

const python = needProgram("python3");
if (spawnSync(python, ["-c", IS_FIT]).status !== 0) {
  console.log("skipped: the generator needs Python 3.11 or later, with pip");
  process.exit(EXIT_SKIPPED);
}

const folder = freshDir();
const env = { ...process.env, PYTHONPATH: folder, PIP_ROOT_USER_ACTION: "ignore" };
const runPython = (...args: string[]): unknown =>
  execFileSync(python, args, { cwd: folder, env, stdio: "inherit", timeout: 600_000 });

runPython(
  "-m",
  "pip",
  "install",
  "-qq",
  "--no-compile",
  "--no-deps",
  "-t",
  folder,
  "-r",
  REQUIREMENTS,
);
const member = await startMember("quord");
try {
  const api = new ApiClient(member.endpoint);
  writeFileSync(join(folder, "openapi.json"), (await api.get("openapi.json")).text);
  // The default hooks only format the code.
  writeFileSync(join(folder, "config.json"), '{"post_hooks":[]}');
  const flags = ["--path=openapi.json", "--config=config.json", "--meta=none", "--fail-on-warning"];
  runPython("-m", "openapi_python_client", "generate", ...flags);
  runPython(join(import.meta.dirname, "generated.py"), `http://${api.address}`);
} finally {
  await member.kill();
}
