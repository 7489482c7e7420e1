/** Suggestions for mistyped names of commands and flags. */

export type ProgramName = "quord" | "quordctl" | "quordutl";

/**
 * The commands of the three programs. Each program is a bundle of its own, and cannot ask the
 * others. `test/clients/command-names.test.ts` compares these lists with the programs.
 */
export const COMMAND_NAMES: Readonly<Record<ProgramName, string>> = {
  quord: "agent backup completion dev gateway grpc-proxy help preflight shims version",
  quordctl:
    "alarm apply auth check compaction completion console defrag del deploy diff doctor downgrade " +
    "elect endpoint export get help history import lease lock make-mirror member move-leader " +
    "options policy put role rollback rollout run service snapshot top tree txn usage user " +
    "version watch",
  quordutl: "backup certs completion defrag hashkv help migrate snapshot takeover verify version",
};

const SUGGESTIONS_MAX = 3;

/**
 * The commands that a word may mean, each with its program: `["quordctl get"]`. Another program is
 * named only if its command is nearer to the word than all commands of `program`.
 */
export function suggestCommands(program: ProgramName, typed: string): readonly string[] {
  const namesOf = (owner: ProgramName): string[] => COMMAND_NAMES[owner].split(" ");
  const programs = Object.keys(COMMAND_NAMES) as ProgramName[];
  const near = nearestNames(typed, new Set([program, ...programs].flatMap(namesOf)));
  const commandsOf = (owner: ProgramName): string[] =>
    near.filter((name) => namesOf(owner).includes(name)).map((name) => `${owner} ${name}`);
  const own = commandsOf(program);
  return own.length > 0 ? own : programs.flatMap(commandsOf);
}

/**
 * Up to three names that are nearest to a mistyped one, or none if all are far. Names that contain
 * the word count if none is spelled nearly like it. Flags are given without their dashes.
 */
export function nearestNames(typed: string, names: Iterable<string>): readonly string[] {
  const word = typed.toLowerCase().replaceAll("_", "-");
  const all = [...names];
  const costs = all.map((name) => editDistance(word, name, { swapCost: 1 }));
  const least = Math.min(...costs, word.length <= 5 ? 1 : 2);
  const near = all.filter((_, at) => costs[at] === least);
  const longer = word.length < 3 ? [] : all.filter((name) => name.includes(word));
  return (near.length > 0 ? near : longer).slice(0, SUGGESTIONS_MAX);
}

/**
 * The number of letters to change, add or drop. Swapping two neighbours costs `swapCost`; with 2,
 * this is the Levenshtein distance.
 */
export function editDistance(a: string, b: string, { swapCost } = { swapCost: 2 }): number {
  let earlier: number[] = [];
  let row = Array.from({ length: b.length + 1 }, (_, i) => i);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const change = row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      const isSwapped = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      const swap = isSwapped ? earlier[j - 2]! + swapCost : Infinity;
      next.push(Math.min(change, swap, row[j]! + 1, next[j - 1]! + 1));
    }
    [earlier, row] = [row, next];
  }
  return row[b.length]!;
}
