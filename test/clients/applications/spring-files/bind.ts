/** Finds Spring's settings files, and has one JVM bind them with the libraries of the example. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { ROOT } from "../../../lib/binaries.ts";
import { say } from "../../../lib/cluster/command.ts";
import { freshFile } from "../../../lib/daemon.ts";
import { runJava } from "../java.ts";

export type Variables = Readonly<Record<string, string>>;

/** The YAML and `.properties` files below a folder, except those that make Spring fetch more. */
export function filesIn(folder: string): string[] {
  const names = globSync("**/*.{yaml,yml,properties}", { cwd: folder }).toSorted();
  assert.ok(names.length > 0, `${folder} has no YAML or .properties files`);
  return names
    .map((name) => join(folder, name))
    .filter((file) => {
      if (!/import\W*[:=[]/i.test(readFileSync(file, "latin1"))) return true;
      say(`${basename(file)} is left out, since it imports other locations`);
      return false;
    });
}

/** `default`, and the first profile of each condition. */
export function profilesIn(text: string): Set<string> {
  const conditions = text.matchAll(/on-profile\W+(\w[\w-]*)/g);
  return new Set(["default", ...Array.from(conditions, ([, profile]) => profile!)]);
}

/** Returns a line of JSON for each environment, as `Bind.java` says. `options` are Java's. */
export async function bind(
  environments: readonly Variables[],
  options: readonly string[],
): Promise<string[]> {
  const results = freshFile("results", "");
  await runJava(join(ROOT, "examples/spring-boot/pom.xml"), [
    ...options,
    join(import.meta.dirname, "Bind.java"),
    freshFile("environments.json", JSON.stringify(environments)),
    results,
  ]);
  return readFileSync(results, "utf8").trimEnd().split("\n");
}
