import { dirname } from "node:path";
import { readableText } from "../../../common/base/index.ts";
import { boolFlag, EXIT, Exit, inputFlag } from "../../../common/command-line/index.ts";
import { formatOfName, readValueFile } from "../../../wire/key-files/index.ts";
import { StatusError } from "../../../client/core/index.ts";
import {
  type MemberState,
  type PolicyChange,
  setPolicy,
  tryPolicy,
} from "../../../client/policies/index.ts";
import { type Difference, lineOf, shown } from "../apply/change.ts";
import { type Declaration, readDeclaration } from "../apply/declaration.ts";
import { LOCKED_OUT } from "../apply/enabling.ts";
import { type Plan, planOf, unstatedPasswordsText } from "../apply/plan.ts";
import { isDenied, type Session, withSession } from "../apply/session.ts";
import { readPassword } from "../apply/stored.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define } from "../define.ts";
import { overLimit, readInput } from "../input.ts";
import { warningsOf } from "../printers/policies.ts";
import { orInvalid } from "./folders.ts";
import { membersAfter, requireInForce, warn } from "./policy-calls.ts";

/** The file is sent in many requests, so `--max-request-bytes` is not its limit. */
const FILE_BYTES_MAX = 64_000_000;

export const apply = define({
  use: "apply <file> [options]",
  long: `
The file is YAML or JSON; - is standard input. It has any of these sections:

  roles:
    shop: {readWrite: [shop/], read: [shared/]}
    web: {follow: [shop/]}       # an agent that takes stages
    pipeline: {deploy: [shop/]}  # the user of quordctl deploy
  users:
    root: {passwordFile: root-password}
    shop: {roles: [shop]}
  policies:
    shop: {prefix: shop/, maxBytes: 64MiB}

The command prints the difference, and then makes the changes. If the file has
users, it turns authentication on last. A new user without a passwordFile signs
in with a certificate. If a listed user has a password and no passwordFile,
write keepPassword: true or false. After an interruption, run the command again.`,
  example: `
echo 'roles: {shop: {readWrite: [shop/]}}' > access.yaml
quordctl apply access.yaml --dry-run
quordctl apply access.yaml`,
  flags: {
    "dry-run": boolFlag("print the difference, and change nothing"),
    prune: boolFlag("delete what the file's sections do not list, except root"),
    "prune-users-of": inputFlag(
      "delete the users with this role that the file does not list",
      "run the command once for each",
    ),
  },
  run: async (
    { args, context: ctl },
    { "dry-run": isDryRun, prune, "prune-users-of": pruneRole },
  ) => {
    if (args.length !== 1) badArgs("apply needs one file, or - for standard input");
    ctl.requireFormat("simple", "json");
    const file = await readFile(ctl, args[0]!);
    let current: Difference | undefined;
    try {
      await withSession(ctl, file, { isDryRun }, async (session, stored) => {
        const plan = planOf({ file, stored, operator: session.operator, prune, pruneRole });
        const warnings = [...plan.warnings, ...(await tryPolicies(session, plan))];
        showPlan(ctl, plan, { isDryRun });
        warn(ctl, warnings);
        const onNext = (next: Difference): void => void (current = next);
        const members = isDryRun ? [] : await carryOut(ctl, session, plan, onNext);
        if (ctl.format === "simple") ctl.out(`${summaryOf(plan, { isDryRun })}\n`);
        if (!isDryRun) await requireNoPasswords(session, plan.uncheckedUsers);
        requireInForce("the file's policies are", members);
      });
    } catch (error) {
      if (!(error instanceof StatusError)) throw error;
      const state = current ? `stopped at "${lineOf(current)}"` : "nothing was changed";
      const hint = current?.kind === "authentication" && isDenied(error) ? `; ${LOCKED_OUT}` : "";
      throw new Exit(EXIT.error, `${state}: ${readableText(error.message)}${hint}`);
    }
  },
});

/** Refuses a wrong file before any connection is made. Throws `Exit`, or the error of the file. */
async function readFile(ctl: Ctl, path: string): Promise<Declaration> {
  const name = path === "-" ? "standard input" : readableText(path);
  const bytes = await readInput(ctl.io, path, FILE_BYTES_MAX);
  if (bytes === undefined) throw new Exit(EXIT.invalidInput, overLimit(name, FILE_BYTES_MAX));
  const where = `${name},`;
  const onDoubt = (warning: string): void => warn(ctl, [`${where} ${warning}`]);
  return orInvalid(where, () =>
    readDeclaration(readValueFile(bytes, formatOfName(path), onDoubt), dirname(path)),
  );
}

/** Has a member check all policies before the first write, and resolves to its warnings. */
async function tryPolicies({ caller }: Session, plan: Plan): Promise<string[]> {
  const warnings: string[] = [];
  for (const { name, policy } of plan.policies) {
    const { trial } = await tryPolicy(caller, name, policy);
    warnings.push(...warningsOf({ name, trial }).map((warning) => `policy ${name}: ${warning}`));
  }
  return warnings;
}

/** Resolves to the states of the members, if the file has policies. */
async function carryOut(
  ctl: Ctl,
  { caller, client }: Session,
  { policies, changes, policyNames }: Plan,
  onNext: (difference: Difference) => void,
): Promise<MemberState[]> {
  // Members are asked even if no policy changes, so that a second run fails like the first.
  let last: PolicyChange = { name: "", revision: 0 };
  for (const write of policies) {
    onNext(write);
    last = await setPolicy(caller, write.name, write.policy);
  }
  // A member that has the last policy has all of them.
  const others = policyNames.filter((name) => name !== last.name);
  const members =
    policyNames.length > 0 ? await membersAfter(ctl, client, { ...last, others }) : [];
  for (const { member, state, detail } of members)
    if (state === "unknown") warn(ctl, [`member ${member} ${detail}`]);
  // A member that enforces nothing must not keep access from being withdrawn.
  for (const change of changes) {
    onNext(change);
    for (const step of change.steps) await step(caller);
  }
  return members;
}

/** Throws `Exit` as the next run would, so that no forgotten password goes unnoticed. */
async function requireNoPasswords({ caller }: Session, users: readonly string[]): Promise<void> {
  const names: string[] = [];
  for (const name of users)
    if ((await readPassword(caller, name, { kind: "unstated" })) === "other") names.push(name);
  if (names.length > 0)
    throw new Exit(EXIT.error, `all changes are made, but ${unstatedPasswordsText(names)}`);
}

function showPlan(ctl: Ctl, plan: Plan, { isDryRun }: { isDryRun: boolean }): void {
  const all = [...plan.policies, ...plan.changes];
  ctl.show({
    simple: (page) => {
      for (const difference of all) page.line(lineOf(difference));
      for (const { kind, name } of plan.kept)
        page.line(`  ${kind} ${shown(name!)} is not in the file; --prune deletes it`);
    },
    json: () => ({
      dry_run: isDryRun,
      changes: all.map(({ action, kind, name, detail }) => ({ action, kind, name, detail })),
      kept: plan.kept.map(({ kind, name }) => ({ kind, name })),
    }),
  });
}

function summaryOf({ policies, changes }: Plan, { isDryRun }: { isDryRun: boolean }): string {
  const count = policies.length + changes.length;
  if (count === 0) return "Nothing to change";
  return `${isDryRun ? "Dry run: would make" : "Made"} ${count} ${count === 1 ? "change" : "changes"}`;
}
