import type { Advice } from "./advice.ts";

/** The advice for `--endpoints a, b`, where the shell has made `b` a word of its own. */
export function cutListAdvice(argv: readonly string[]): Advice | undefined {
  const isCut = argv.some(
    (word, at) =>
      word.endsWith(",") &&
      (word.startsWith("--endpoints=") || argv[at - 1] === "--endpoints") &&
      /:\d+/.test(argv[at + 1] ?? ""),
  );
  if (!isCut) return undefined;
  return [
    "A space ends the list of --endpoints, so the next address counts as an argument.",
    "Write the list without spaces: --endpoints HOST:PORT,HOST:PORT",
  ];
}
