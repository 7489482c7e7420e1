/** What the checks that run Java share. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { freshFile } from "../../lib/daemon.ts";
import { run } from "../../lib/processes.ts";

/** A short-lived JVM needs far less CPU time with these. */
export const JAVA_OPTIONS: readonly string[] = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"];

/** Runs Java with the libraries of a Maven project, and returns its standard output. */
export async function runJava(pom: string, args: readonly string[]): Promise<string> {
  return runLong("java", [...JAVA_OPTIONS, `--class-path=${await librariesOf(pom)}`, ...args]);
}

/** Runs Maven's `goals`, and returns the class path of the project's libraries. */
export async function librariesOf(pom: string, ...goals: readonly string[]): Promise<string> {
  const file = freshFile("class-path", "");
  const listing = ["dependency:build-classpath", `-Dmdep.outputFile=${file}`];
  await runLong("mvn", ["--quiet", `--file=${pom}`, ...goals, ...listing]);
  return readFileSync(file, "utf8");
}

/** Runs a program that may take minutes, as a first build that downloads its libraries does. */
export async function runLong(program: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args, { timeoutMs: 600_000 });
  assert.equal(code, 0, `${program}: ${stdout}${stderr}`);
  return stdout;
}
