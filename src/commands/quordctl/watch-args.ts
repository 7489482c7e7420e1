/** An error in the arguments or flags of `watch`. The message is for the user. */
export class WatchArgsError extends Error {}

export interface WatchArgs {
  /** Key and, perhaps, range end. */
  readonly range: readonly string[];
  /** The command to run for each event; empty if there is none. */
  readonly command: readonly string[];
}

/**
 * Separates the range from the command to run for each event. `line` is the command line after the
 * word `watch`; `args` is the same without flags. `fixed` is the range from the environment; if
 * there is one, the line must not name another. Throws `WatchArgsError`.
 */
export function splitWatchArgs(
  line: readonly string[],
  args: readonly string[],
  fixed: readonly string[],
): WatchArgs {
  const dashes = line.indexOf("--");
  if (dashes < 0) {
    if (line.length === 0 && fixed.length === 0) throw badNumber();
    if (args.length > 0 && fixed.length > 0) throw badNumber(CONFLICT);
    return { range: [...fixed, ...args], command: [] };
  }
  const command = line.slice(dashes + 1);
  if (command.length === 0) throw badNumber("found separator --, but no commands");
  const range = args.slice(0, args.length - command.length);
  if (range.length > 0 && fixed.length > 0) throw badNumber(CONFLICT);
  return { range: [...fixed, ...range], command };
}

const CONFLICT = "found conflicting environment key";

function badNumber(why?: string): WatchArgsError {
  return new WatchArgsError(`bad number of arguments${why === undefined ? "" : ` (${why})`}`);
}
