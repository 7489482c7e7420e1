import {
  connectionFlags,
  shellWord,
  userOf,
  variableOf,
} from "../../../common/command-line/index.ts";
import type { RangeFlags } from "../../keys/index.ts";
import type { Ctl } from "../ctl.ts";

/**
 * The command that undoes a rollback of `keys`. `revision` is the revision that the rollback
 * created.
 */
export function undoLine(
  ctl: Ctl,
  keys: readonly string[],
  flags: RangeFlags,
  revision: number,
): string {
  return ["quordctl", ...connectionWords(ctl), ...undoWords(keys, flags, revision)].join(" ");
}

/**
 * The flags of the command line that chose the cluster and the user, without their secrets. What a
 * variable has set is left out, because a flag beside its variable is an error.
 */
function connectionWords(ctl: Ctl): string[] {
  const { name: user } = userOf(ctl.flags);
  const shown = { ...ctl.flags, user, password: "PASSWORD", "auth-jwt-token": "TOKEN" };
  // Without --password, a colon in --user would begin the password.
  const needsPassword = user.includes(":");
  return (Object.keys(connectionFlags) as (keyof typeof connectionFlags)[])
    .filter((name) => ctl.given(name) && ctl.variable(variableOf(name)) === "")
    .filter((name) => (name !== "password" || needsPassword) && ctl.flags[name] !== "")
    .map((name) => `--${name}=${shellWord(String(shown[name]))}`);
}

function undoWords(args: readonly string[], flags: RangeFlags, revision: number): string[] {
  const open = (["prefix", "from-key"] as const).filter((name) => flags[name]);
  const options = [...open.map((name) => `--${name}`), `--to ${revision - 1}`];
  const keys = args.map(shellWord);
  const looksLikeFlag = args.some((arg) => arg.startsWith("-"));
  const words = looksLikeFlag ? [...options, "--", ...keys] : [...keys, ...options];
  return ["rollback", ...words];
}
