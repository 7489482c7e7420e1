/** The blocks of the manual that the checks of the repairs type. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../lib/binaries.ts";
import { guideCommands, guideSteps } from "../../../lib/manual/commands.ts";

const DAMAGE_PAGE = "docs/guides/damage.md";

const cluster = guideCommands("docs/guides/cluster.md");
export const CLUSTER = cluster("A secure cluster on three machines", ["certify", "start", "check"]);
export const USERS = guideCommands("docs/guides/security.md")("Users", ["add", "try"]);

const recovery = guideSteps("docs/guides/recovery.md");
export const BEGIN = recovery("Before you begin", ["variables"]);
export const FULL = recovery("The database is full", [
  "usage",
  "delete",
  "compact",
  "defragment",
  "sizes",
  "disarm",
  "check",
]);
export const MAJORITY = recovery("One member is lost, and a majority is left", [
  "startEmpty",
  "check",
]);
export const ONE = recovery("One member is left, and the quorum is lost", [
  "takeOver",
  "serves",
  "empty",
  "join",
  "check",
]);

const damage = guideSteps(DAMAGE_PAGE);
export const DAMAGED = damage("One member is damaged", ["log", "list", "check"]);
export const LATE = damage("A disk that is mounted late", ["restart", "check"]);
export const DIVERGED = damage("Diverged history", [
  "copy",
  "takeOver",
  "start",
  "export",
  "import",
  "check",
  "copyStale",
  "findWinner",
  "checkAll",
]);
export const DISPUTE = damage("The members' data differs, and no majority agrees", [
  "doctor",
  "save",
  "compare",
  "lead",
  "replace",
  "check",
]);
export const LAST = damage("The last copy is damaged", [
  "code",
  "copy",
  "accept",
  "unset",
  "check",
]);
export const FILES = damage("Only a member's files are left", [
  "copy",
  "stop",
  "restore",
  "start",
  "check",
]);
export const VERIFY = damage("Verify a stopped member", ["verify", "start"]);

const variant = guideCommands("docs/guides/cluster-by-hand.md");
export const BY_HAND = {
  ...variant("1. Make the certificates", ["authorities", "certify"]),
  ...variant("2. Start the members", ["start"]),
  ...variant("3. Check the cluster", ["guard"]),
  ...variant("Replace a member", ["replace"]),
  ...variant("Recovery", ["list", "takeOver", "add"]),
};

/** Returns `code`, and throws unless a sentence of damage.md has it. Some steps have no block. */
export function inProse(code: string): string {
  const page = readFileSync(join(ROOT, DAMAGE_PAGE), "utf8");
  assert.ok(page.includes(`\`${code}\``), `${DAMAGE_PAGE} does not mention ${code}`);
  return code;
}
