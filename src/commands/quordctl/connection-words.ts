import { connectionFlags, shellWord, userOf, variableOf } from "../../common/command-line/index.ts";
import type { Ctl } from "./ctl.ts";

/**
 * The flags of the command line that chose the cluster and the user, without their secrets. What a
 * variable has set is left out, because a flag beside its variable is an error.
 */
export function connectionWords(ctl: Ctl): string[] {
  const { name: user } = userOf(ctl.flags);
  // A client ignores the user and the password of a URL.
  const endpoints = ctl.flags.endpoints.map((url) => url.replace(/^(\w+:\/\/)[^/]*@/, "$1"));
  const shown = { ...ctl.flags, endpoints, user, password: "PASSWORD", "auth-jwt-token": "TOKEN" };
  // Without --password, a colon in --user would begin the password.
  const needsPassword = user.includes(":");
  return (Object.keys(connectionFlags) as (keyof typeof connectionFlags)[])
    .filter((name) => ctl.given(name) && ctl.variable(variableOf(name)) === "")
    .filter((name) => (name !== "password" || needsPassword) && ctl.flags[name] !== "")
    .map((name) => `--${name}=${shellWord(String(shown[name]))}`);
}
