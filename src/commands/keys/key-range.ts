import { EMPTY_BYTES } from "../../common/base/index.ts";
import { argBytes, badArgs } from "../../common/command-line/index.ts";
import { FROM_KEY, type KeyRange, prefixRange } from "../../wire/proto/index.ts";

export interface RangeFlags {
  readonly prefix: boolean;
  readonly "from-key": boolean;
}

/** The range that `<key> [range_end]`, `--prefix` and `--from-key` name. Throws `Exit`. */
export function keyRange(args: readonly string[], flags: RangeFlags): KeyRange {
  if (flags.prefix && flags["from-key"]) {
    badArgs("`--prefix` and `--from-key` cannot be set at the same time, choose one");
  }
  const open = flags.prefix || flags["from-key"];
  if (args.length > 1 && open) {
    badArgs("too many arguments, only accept one argument when `--prefix` or `--from-key` is set");
  }
  const key = argBytes(args[0]!);
  if (!open) return { key, rangeEnd: args.length > 1 ? argBytes(args[1]!) : EMPTY_BYTES };
  if (flags.prefix) return prefixRange(key);
  return { key: key.length === 0 ? FROM_KEY : key, rangeEnd: FROM_KEY };
}
