import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { freshFile } from "../../lib/daemon.ts";
import { run } from "../../lib/processes.ts";

/** Runs Java with the libraries of a Maven project, and returns its standard output. */
export async function runJava(pom: string, args: readonly string[]): Promise<string> {
  const classPath = freshFile("class-path", "");
  await runLong("mvn", [
    "--quiet",
    `--file=${pom}`,
    "dependency:build-classpath",
    `-Dmdep.outputFile=${classPath}`,
  ]);
  const libraries = `--class-path=${readFileSync(classPath, "utf8")}`;
  return runLong("java", ["-XX:TieredStopAtLevel=1", libraries, ...args]);
}

/** The first run of Maven downloads the libraries, which can take minutes. */
async function runLong(program: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { timeoutMs: 600_000 });
  assert.equal(code, 0, `${program}: ${stdout}${stderr}`);
  return stdout;
}
