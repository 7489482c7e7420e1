import {
  Exit,
  EXIT,
  type FlagSet,
  GoTextError,
  nearestNames,
  variableOf,
} from "../../common/command-line/index.ts";
import { globalFlags } from "./global-flags.ts";
import type { LogEntry } from "./log-line.ts";

const PREFIX = "ETCDCTL_";
/** Only the command `watch` reads these. Other commands report them as unknown variables. */
const WATCH_VARIABLES = ["ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"];

/**
 * Sets the flags that were not given from environment variables. As in etcdctl, it is a fatal error
 * to set both a flag and its variable, an unknown variable is reported, and an invalid value is
 * ignored. With QUORD_FLAGS_OVERRIDE=1 the flag wins: in a container without a shell, nobody can
 * unset a variable.
 */
export function applyEnvironment(
  flags: FlagSet,
  env: NodeJS.ProcessEnv,
  options: { readonly watch: boolean; readonly log: (entry: LogEntry) => void },
): void {
  const used = new Set(options.watch ? WATCH_VARIABLES : []);
  const shadowed = new Set<string>();
  const overridden = env["QUORD_FLAGS_OVERRIDE"] === "1" ? used : shadowed;
  for (const name of Object.keys(globalFlags)) {
    const variable = variableOf(name);
    const value = env[variable];
    if (flags.given.has(name)) overridden.add(variable);
    else if (value !== undefined && value !== "") {
      used.add(variable);
      setOrIgnore(flags, name, value);
    }
  }
  const { log } = options;
  for (const variable of Object.keys(env)) {
    if (used.has(variable)) continue;
    if (shadowed.has(variable)) {
      log(SHADOWED(variable));
      throw new Exit(EXIT.error);
    }
    if (variable.startsWith(PREFIX)) log(UNRECOGNIZED(variable));
  }
}

function setOrIgnore(flags: FlagSet, name: string, value: string): void {
  try {
    flags.set(name, value);
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
  }
}

const flagOf = (variable: string): string =>
  variable.slice(PREFIX.length).toLowerCase().replaceAll("_", "-");

const SHADOWED = (variable: string): LogEntry => ({
  level: "fatal",
  caller: "flags/flag.go:86",
  msg:
    "conflicting environment variable is shadowed by corresponding command-line flag (either " +
    "unset environment variable or disable flag))",
  advice: [
    `Both the flag --${flagOf(variable)} and the variable ${variable} are set.`,
    "Leave the flag out, or remove the variable:",
    `$ unset ${variable}`,
  ],
  fields: { "environment-variable": variable },
});

/** etcdctl adds the value, which may be a secret. */
const UNRECOGNIZED = (variable: string): LogEntry => ({
  level: "warn",
  caller: "flags/flag.go:94",
  msg: "unrecognized environment variable",
  advice: [
    `The variable ${variable} has no effect.`,
    ...nearestNames(flagOf(variable), Object.keys(globalFlags))
      .map(variableOf)
      .map((near) => (near === variable ? "It is empty." : `Did you mean ${near}?`)),
  ],
  fields: { "environment-variable": variable },
});
