/**
 * `npm run suite -- newest-node`: fails if npm's registry has a newer Node.js of the embedded major
 * version for any platform, or cannot be asked. Users of a release cannot update its Node.js.
 *
 * `tools/runtime/passed-over.json` gives the reason for each newer version that is not taken, as
 * `{ "PACKAGE@VERSION": "REASON" }`.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isAfter, isStable } from "../../tools/publish/versions.ts";
import { run } from "../../tools/release/system.ts";
import { ROOT } from "../lib/binaries.ts";
import { freshDir } from "../lib/processes.ts";

const REASONS_FILE = "tools/runtime/passed-over.json";
const TIMEOUT_MS = 300_000;

type Reasons = Readonly<Record<string, string>>;

interface Runtime {
  readonly name: string;
  readonly version: string;
}

function main(): void {
  const read = (path: string): string => readFileSync(join(ROOT, path), "utf8");
  const reasons: Reasons = JSON.parse(read(REASONS_FILE));
  // A release takes its Node.js from the lock file.
  const { packages } = JSON.parse(read("package-lock.json"));
  for (const name of Object.keys(packages["tools/runtime"].optionalDependencies)) {
    const { version } = packages[`node_modules/${name}`];
    const newer = newerWithoutReason({ name, version }, publishedVersions(name), reasons);
    if (newer.length === 0) {
      console.log(`ok  ${name}@${version}`);
      continue;
    }
    console.log(`FAILED: ${name} is ${version}, but the registry has ${newer.join(", ")}`);
    console.log(`  update tools/runtime/package.json, or give the reasons in ${REASONS_FILE}`);
    process.exitCode = 1;
  }
}

/** Throws if `published` lacks the embedded version, because such a list is stale or incomplete. */
export function newerWithoutReason(
  { name, version }: Runtime,
  published: readonly string[],
  reasons: Reasons,
): string[] {
  if (!published.includes(version)) throw new Error(`the registry lacks ${name}@${version}`);
  const major = `${version.split(".")[0]}.`;
  return published
    .filter((other) => isStable(other) && other.startsWith(major) && isAfter(other, version))
    .filter((other) => !reasons[`${name}@${other}`]?.trim());
}

function publishedVersions(name: string): string[] {
  // The cache is empty, because npm answers from its cache when the registry does not.
  const flags = [`--cache=${freshDir()}`, "--fetch-retries=0", "--no-update-notifier", "--json"];
  const answer = run(["npm", "view", name, "versions", ...flags], { timeout: TIMEOUT_MS });
  // The depth of the list depends on the version of npm.
  return [JSON.parse(answer)].flat(2);
}

if (import.meta.main) {
  try {
    main();
  } catch (error) {
    console.log(`FAILED: the newest Node.js is unknown: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}
