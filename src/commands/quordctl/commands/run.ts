import { hostname } from "node:os";
import {
  bytesToAnyText,
  bytesToKey,
  isProgressRecord,
  quoteBytes,
} from "../../../common/base/index.ts";
import {
  boolFlag,
  durationFlag,
  EXIT,
  Exit,
  keepBlocking,
  offering,
  required,
  stringFlag,
  stringsFlag,
} from "../../../common/command-line/index.ts";
import { system } from "../../../common/system/index.ts";
import {
  hasOwnSpelling,
  type Naming,
  type Variable,
  variablesOf,
} from "../../../wire/key-files/index.ts";
import { isStructured, type Property } from "../../../wire/properties/index.ts";
import { folderPrefix, prefixRange, type Read } from "../../../client/core/index.ts";
import {
  type KeysState,
  machineProblem,
  selectionProblem,
  stateOf,
} from "../../../client/rollouts/index.ts";
import { entriesOf, list } from "../../../client/transfer/index.ts";
import { badArgs, define } from "../define.ts";
import { FRAMEWORKS, type Framework } from "../program/frameworks.ts";
import { become, checkCommand, launchOf } from "../program/launch.ts";
import { Supervisor } from "../program/supervisor.ts";
import {
  allowFlag,
  below,
  folderOf,
  keepCaseFlag,
  orInvalid,
  respelledKeys,
  warnOfNewNames,
} from "./folders.ts";
import type { ReportAs } from "./run-restarts.ts";
import { reader } from "./stored-keys.ts";

const OVERRIDE = "The program was not started with these keys. To start it anyway, add --force.";

export const run = define({
  use: "run [options] --env <prefix> -- <program> [arguments]",
  long: `
Reads the keys below <prefix>, and becomes the program with them as variables:
below shop/, the key shop/db/port is DB_PORT, or with --keep-case db_port. Keys
win over the variables of the caller, and a later prefix wins over an earlier
one.

--for spring and --for quarkus pass lists, and names such as routes[0].id, in
the way that these frameworks read.

Whoever may write the keys can steer the program. Names such as PATH and
LD_PRELOAD are refused; with --allow, only the names that you list are set.`,
  example: `
quordctl put shop/db/port 5432
quordctl run --env shop/ -- printenv DB_PORT
quordctl run --env common/,shop/ --allow 'DB_*' --restart -- printenv DB_PORT`,
  flags: {
    env: required(stringsFlag("prefixes of the keys, with commas between", [])),
    for: offering([...FRAMEWORKS.keys()], stringFlag("the program's framework: spring or quarkus")),
    allow: allowFlag,
    "keep-case": keepCaseFlag,
    force: boolFlag("start even if the program would misread a setting"),
    restart: boolFlag("stay, and start the program again when its variables change"),
    "restart-within": durationFlag(
      "wait a random part of this time first, so that machines take turns",
      5_000,
    ),
    "stop-timeout": durationFlag("time from SIGTERM to SIGKILL in a restart", 10_000),
    report: boolFlag("with --restart, tell quordctl rollout which keys the program has"),
    machine: stringFlag("the name of this machine in reports; by default its host name"),
    // The launcher reads this flag, before Node starts.
    "no-init": boolFlag("as process 1 of a container, let the program be the init"),
  },
  run: async ({ args, argv, context: ctl }, flags) => {
    if (!args[0]) badArgs("run command needs a program, as in: run --env shop/ -- ./server");
    if (flags.env.length === 0 || flags.env.includes("")) badArgs("--env has an empty prefix");
    if (flags.restart && !system.hasJobControl)
      badArgs("--restart stops the program by its process group, and Windows has no such groups");
    if (flags.report && !flags.restart) badArgs("--report needs --restart");
    if (ctl.given("machine") && !flags.report) badArgs("--machine needs --report");
    const framework = FRAMEWORKS.get(flags.for);
    if (flags.for !== "" && !framework) badArgs("--for must be spring or quarkus");
    if (framework && flags["keep-case"]) badArgs("--keep-case does not go with --for");
    const report = flags.report ? reportOf(flags.machine, args[0]!, flags.env) : undefined;
    checkCommand(ctl, argv, args);
    ctl.isOutputData = true;
    const client = await ctl.connect(undefined, { isQuiet: true });
    if (ctl.hasAskedPassword) keepBlocking(process.stdin);
    const folders = flags.env.map(folderOf);
    const naming = {
      allowed: flags.allow,
      keepsCase: flags["keep-case"],
      isForWindows: system.hasWindowsVariables,
    };
    let warned = new Set<string>();
    const read = async (readKeys: Read) => {
      const found = await readVariables(readKeys, folders, naming, framework);
      if (found.problems.length > 0 && !flags.force)
        throw new Exit(EXIT.invalidInput, [...found.problems, OVERRIDE].join("\n"));
      warnOfNewNames(
        ctl,
        found.respelled.filter((key) => !warned.has(key)),
        naming,
      );
      warned = new Set(found.respelled);
      return found;
    };
    const prepare = async (readKeys: Read) => {
      const { variables, states } = await read(readKeys);
      return { launch: launchOf(args, variables), states };
    };
    const { variables, unused, states } = await read(reader(ctl, client));
    if (unused.length > 0) ctl.err(`quordctl: ${noVariables(unused)}\n`);
    const launch = launchOf(args, variables);
    if (flags.restart) {
      const { runWithRestarts } = await import("./run-restarts.ts");
      const times = { withinMs: flags["restart-within"], stopMs: flags["stop-timeout"] };
      const restarts = { ctl, client, folders, prepare, report, ...times };
      throw new Exit(await runWithRestarts(restarts, { launch, states }));
    }
    ctl.close();
    if (launch.canReplace) become(launch);
    const supervisor = await Supervisor.start({ hasOwnGroup: false });
    throw new Exit(await supervisor.run(launch));
  },
});

function reportOf(given: string, name: string, prefixes: readonly string[]): ReportAs {
  const machine = given || hostname();
  const selections = prefixes.map((prefix) => ({ prefix: folderPrefix(prefix) }));
  const problem = machineProblem(machine) ?? selections.map(selectionProblem).find(Boolean);
  return problem === undefined ? { machine, name } : badArgs(problem);
}

/**
 * Reads all folders at one revision. `unused` lists the folders that set no variable, and
 * `respelled` the keys whose variable name may surprise the user. `problems` says what the program
 * would misread. Throws `Exit` if a read fails, a key is invalid, the keys are changing in parts, or
 * no variable is set at all.
 */
async function readVariables(
  read: Read,
  folders: readonly Uint8Array[],
  naming: Naming,
  framework: Framework | undefined,
): Promise<{
  variables: Map<string, string>;
  unused: Uint8Array[];
  respelled: string[];
  states: KeysState[];
  problems: string[];
}> {
  const layers: Property[][] = [];
  const respelled: string[] = [];
  const states: KeysState[] = [];
  const problems = new Set<string>();
  const onProblem = (problem: string): void => void problems.add(problem);
  let revision = 0;
  for (const folder of folders) {
    const listing = await list(read, prefixRange(folder), revision);
    revision = listing.revision;
    if (listing.pairs.some(({ key }) => isProgressRecord(bytesToKey(key)))) {
      const what = `a deployment in parts has changed only some keys under ${quoteBytes(folder)}`;
      const ways = "wait for it, finish it with deploy --continue, or deploy again";
      throw new Exit(EXIT.error, `${what}: ${ways}`);
    }
    states.push(stateOf({ prefix: bytesToAnyText(folder) }, listing.pairs));
    const entries = entriesOf(folder, listing.pairs);
    if (framework) {
      layers.push(orInvalid(below(folder), () => framework.settingsOf(entries, naming, onProblem)));
      continue;
    }
    const found = orInvalid(below(folder), () => variablesOf(entries, naming)).filter(isSetting);
    for (const key of respelledKeys(found, naming)) respelled.push(key);
    // Windows does not tell names apart by their case.
    layers.push(naming.isForWindows ? found : found.flatMap(withOwnSpelling));
  }
  const unused = folders.filter((_, at) => layers[at]!.length === 0);
  // A typing mistake, or a store that was wiped, must not start a program without its settings.
  if (unused.length === folders.length) throw new Exit(EXIT.error, noVariables(folders));
  const variables =
    framework?.environmentOf(layers) ??
    new Map(layers.flat().map(({ name, value }) => [name, value]));
  (framework?.problemsOf(layers) ?? springListProblems(variables)).forEach(onProblem);
  return { variables, unused, respelled, states, problems: [...problems] };
}

/** The key `TF_VAR_region` sets a variable of that name beside `TF_VAR_REGION`. */
function withOwnSpelling(variable: Variable): Property[] {
  const key = bytesToAnyText(variable.entry.name);
  return hasOwnSpelling(key) ? [variable, { name: key, value: variable.value }] : [variable];
}

/** Spring splits a variable at its commas, so the first item of `["a","b"]` would be `["a"`. */
function springListProblems(variables: ReadonlyMap<string, string>): string[] {
  const pairs = [...variables];
  if (!pairs.some(([name]) => name.startsWith("SPRING_"))) return [];
  const list = pairs.find(([name, value]) => value.startsWith("[") && isStructured(name, value));
  return list ? [`${list[0]} is a list, which Spring reads only with --for spring`] : [];
}

/** An empty key `user/` only marks a folder, and must not empty the caller's `USER`. */
function isSetting({ entry, value }: Variable): boolean {
  return value !== "" || !bytesToKey(entry.name).endsWith("/");
}

function noVariables(folders: readonly Uint8Array[]): string {
  return `no key below ${folders.map(quoteBytes).join(" or ")} sets a variable`;
}
