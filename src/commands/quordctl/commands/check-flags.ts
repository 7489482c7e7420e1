import {
  boolFlag,
  EXIT,
  Exit,
  type FlagValues,
  offering,
  stringFlag,
} from "../../../common/command-line/index.ts";

/** Flags that ask for maintenance after the check has deleted its keys. */
export const cleanupFlags = {
  "auto-compact": boolFlag("compact the store afterwards, at its latest revision"),
  "auto-defrag": boolFlag("defragment the servers in --endpoints afterwards"),
} as const;

export type CleanupFlags = FlagValues<typeof cleanupFlags>;

const SIZES = { small: "s", medium: "m", large: "l", xLarge: "xl" } as const;

/** The size of a check. */
export type Size = (typeof SIZES)[keyof typeof SIZES];

export const loadFlag = (usage: string) => offering(Object.keys(SIZES), stringFlag(usage, "s"));

/**
 * Parses `--load`, which is the long or the short name of a size. Throws `Exit` for any other text.
 */
export function sizeOf(load: string): Size {
  const found = Object.entries(SIZES).find(([name, short]) => load === name || load === short);
  if (found === undefined) throw new Exit(EXIT.badFeature, `unknown load option ${load}`);
  return found[1];
}
