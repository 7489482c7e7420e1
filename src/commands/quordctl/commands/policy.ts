import { readableText } from "../../../common/base/index.ts";
import { boolFlag, EXIT, Exit } from "../../../common/command-line/index.ts";
import { formatOfName, readValueFile } from "../../../wire/key-files/index.ts";
import { nameProblem, readPolicy } from "../../../wire/policy/index.ts";
import {
  deletePolicy,
  getPolicy,
  listPolicies,
  setPolicy,
  tryPolicy,
} from "../../../client/policies/index.ts";
import type { Ctl } from "../ctl.ts";
import { badArgs, define, defineSub } from "../define.ts";
import { readInput } from "../input.ts";
import { changeView, policiesView, policyView, warningsOf } from "../printers/policies.ts";
import { orInvalid } from "./folders.ts";
import { membersAfter, requireInForce, warn, withCaller } from "./policy-calls.ts";

/** A policy has at most 64 KiB when it is stored. Its file may also have comments and indentation. */
const FILE_BYTES_MAX = 1024 * 1024;

const set = defineSub({
  use: "set <name> <file> [options]",
  short: "Create or replace a policy from a YAML or JSON file",
  long: `
The file has a prefix, and any of maxBytes, maxKeys, maxDelete, parse, schema,
audit and mode; - is standard input. The command says what the limits stop now,
and lists the stored keys that do not parse or break the schema. It waits up to
--command-timeout until the policy is in effect on all members, and fails if a
member answers that the policy is not in effect. The policy then stays stored.`,
  example: `
printf 'prefix: shop/\\nmaxBytes: 64MiB\\nmaxDelete: 10\\n' > shop-policy.yaml
quordctl policy set shop shop-policy.yaml --dry-run
quordctl policy set shop shop-policy.yaml`,
  flags: { "dry-run": boolFlag("check the file and the stored keys, and change nothing") },
  run: async ({ args, context: ctl }, flags) => {
    if (args.length !== 2) badArgs("policy set needs a name, and a file or - for standard input");
    const name = checkedName(args[0]!);
    const fields = await readFields(ctl, args[1]!);
    const outcome = await withCaller(ctl, async (caller, client) => {
      if (flags["dry-run"]) return { name, ...(await tryPolicy(caller, name, fields)) };
      const change = await setPolicy(caller, name, fields);
      return { ...change, members: await membersAfter(ctl, client, change) };
    });
    ctl.show(changeView(outcome));
    warn(ctl, warningsOf(outcome));
    if ("members" in outcome) requireInForce(`the policy ${name} is`, outcome.members);
  },
});

const list = defineSub({
  use: "list",
  short: "List the policies, with their use against their limits",
  example: `
quordctl policy list`,
  run: async ({ args, context: ctl }) => {
    if (args.length > 0) badArgs('policy list takes no arguments; for one policy use "get"');
    const { policies, isEnforced } = await withCaller(ctl, listPolicies, ["table"]);
    ctl.show(policiesView(policies, isEnforced));
    if (!isEnforced)
      warn(ctl, ["the member that answered enforces no policies, and does not measure usage"]);
    for (const { name, problems } of policies)
      warn(
        ctl,
        problems.map((one) => `${name}: ${one}`),
      );
  },
});

const get = defineSub({
  use: "get <name>",
  short: "Print a policy as a file that set takes",
  example: `
echo 'prefix: shop/' | quordctl policy set shop -
quordctl policy get shop > shop-policy.yaml`,
  run: async ({ args, context: ctl }) => {
    if (args.length !== 1) badArgs("policy get needs the name of a policy");
    const name = checkedName(args[0]!);
    ctl.isOutputData = true;
    const { policy, problems } =
      (await withCaller(ctl, (c) => getPolicy(c, name))) ?? missing(name);
    if (policy === undefined)
      throw new Exit(
        EXIT.error,
        readableText(`the policy ${name} is not valid: ${problems.join("; ")}`),
      );
    ctl.show(policyView(policy));
    warn(
      ctl,
      problems.map((problem) => `a part of the stored policy is left out: ${problem}`),
    );
  },
});

const remove = defineSub({
  use: "delete <name>",
  short: "Delete a policy, and leave the keys of its prefix",
  example: `
echo 'prefix: shop/' | quordctl policy set shop -
quordctl policy delete shop`,
  run: async ({ args, context: ctl }) => {
    if (args.length !== 1) badArgs("policy delete needs the name of a policy");
    const name = checkedName(args[0]!);
    const outcome = await withCaller(ctl, async (caller, client) => {
      const change = (await deletePolicy(caller, name)) ?? missing(name);
      return { ...change, members: await membersAfter(ctl, client, change) };
    });
    ctl.show(changeView(outcome));
    warn(ctl, warningsOf(outcome));
  },
});

export const policy = define({ use: "policy <subcommand>", commands: [set, list, get, remove] });

function checkedName(name: string): string {
  const problem = nameProblem(name);
  return problem === undefined ? name : badArgs(`wrong name of a policy: ${problem}`);
}

function missing(name: string): never {
  throw new Exit(EXIT.error, `there is no policy ${name}`);
}

/** Refuses a wrong file before any connection is made. Throws `Exit`, or the error of the file. */
async function readFields(ctl: Ctl, file: string): Promise<unknown> {
  const where = file === "-" ? "standard input" : readableText(file);
  const refuse = (problem: string): never => {
    throw new Exit(EXIT.invalidInput, `${where} is not a valid policy: ${readableText(problem)}`);
  };
  const bytes =
    (await readInput(ctl.io, file, FILE_BYTES_MAX)) ??
    refuse(`it has more than ${FILE_BYTES_MAX} bytes`);
  const onDoubt = (warning: string): void => warn(ctl, [`${where}, ${warning}`]);
  const fields = orInvalid(`${where},`, () => readValueFile(bytes, formatOfName(file), onDoubt));
  const { problems } = readPolicy(fields ?? refuse("it is empty"));
  return problems.length === 0 ? fields : refuse(problems.join("; "));
}
