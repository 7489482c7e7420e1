/**
 * A leftover is a variable or a configuration key of an older etcd. etcd 3.7 ignores these, and
 * quord obeys them. So a leftover with which the member could not start is ignored after all, with
 * a warning.
 */
import { systemErrorText } from "../../common/base/index.ts";
import { readUsableAuthorities } from "../../wire/tls/index.ts";
import { type Config, makeConfig } from "./config.ts";
import { FlagError, type ParsedFlags } from "./flags.ts";
import { logOptions } from "./log-options.ts";
import { type Leftover, translate } from "./old-flags.ts";

/**
 * Drops each leftover that makes the checks of the flags fail, and adds a warning for it. If the
 * checks fail without any leftover too, the settings are returned unchanged.
 */
export function withoutRefusedLeftovers(flags: ParsedFlags): ParsedFlags {
  const { leftovers } = flags;
  if (leftovers.length === 0 || problemOf(flags) === undefined) return flags;
  // The fault is in a current setting, and the start reports it.
  if (problemOf(without(flags, leftovers)) !== undefined) return flags;
  return leftovers.reduce((kept, leftover, i) => {
    const problem = problemOf(without(kept, leftovers.slice(i + 1)));
    return problem === undefined ? kept : withoutLeftover(kept, leftover, problem);
  }, flags);
}

/** The settings without this leftover, and with a warning that gives the problem. */
export function withoutLeftover(flags: ParsedFlags, one: Leftover, problem: string): ParsedFlags {
  const others = flags.outdated.filter((warning) => !warning.startsWith(`${one.setting} `));
  const outdated = [...others, `${one.setting} cannot be used and is ignored: ${problem}`];
  return { ...without(flags, [one]), outdated };
}

function without(flags: ParsedFlags, dropped: readonly Leftover[]): ParsedFlags {
  const kept = new Map(flags.given.values);
  for (const { name } of dropped) kept.delete(name);
  const given = { ...flags.given, values: kept };
  const { values, leftovers } = translate(given);
  return { ...flags, given, values, leftovers };
}

function problemOf(flags: ParsedFlags): string | undefined {
  try {
    logOptions(flags);
    return peerAuthoritiesProblem(makeConfig(flags).peerTls);
  } catch (error) {
    if (error instanceof FlagError) return error.message;
    throw error;
  }
}

/**
 * Why `--peer-trusted-ca-file` cannot be read, but only if the member has no peer certificate;
 * otherwise undefined. Without a certificate there is no TLS port, so an unreadable file may be
 * dropped as a leftover. With one the start must fail instead, because without the file the port
 * would let everybody in.
 */
function peerAuthoritiesProblem({
  certFile,
  trustedCaFile,
}: Config["peerTls"]): string | undefined {
  try {
    if (certFile === "" && trustedCaFile !== "") readUsableAuthorities(trustedCaFile);
    return undefined;
  } catch (error) {
    return systemErrorText(error as Error);
  }
}
