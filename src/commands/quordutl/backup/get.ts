import { anyTextToBytes, quoteBytes } from "../../../common/base/index.ts";
import {
  boolFlag,
  EXIT,
  Exit,
  offering,
  shellWord,
  stringFlag,
} from "../../../common/command-line/index.ts";
import { type Entry, KeyFileError, writeKeyFile } from "../../../wire/key-files/index.ts";
import { prefixRange } from "../../../wire/proto/index.ts";
import { folderHint } from "../../keys/index.ts";
import { defineSub } from "../define.ts";
import { atMoment, MOMENT_FLAGS, momentQueryOf } from "./moment.ts";
import { SOURCE_FLAGS, withSource } from "./source.ts";

const FORMATS = ["json", "yaml"] as const;

export const get = defineSub({
  use: "get <destination> <key> [options]",
  short: "Print a key or a prefix as it was, for quordctl import",
  long: `
Prints keys as "quordctl export" does. Their names begin after the last slash
of <key>, so what comes before it is the --prefix of "quordctl import". YAML
holds any bytes; JSON only text. Needs space for the database in TMPDIR.
With --prefix, keys with a lease are left out, unless --skip-leased=false.`,
  example: `
quordutl backup get backups shop/ --prefix --at '15m ago' > shop.yaml
quordctl import shop.yaml --prefix shop/ --prune --dry-run`,
  flags: {
    ...SOURCE_FLAGS,
    ...MOMENT_FLAGS,
    prefix: boolFlag("all keys that begin with <key>"),
    "skip-leased": boolFlag("leave out keys that had a lease: copies would never expire", true),
    format: offering(FORMATS, stringFlag("yaml or json", "yaml")),
  },
  run: async (invocation, flags) => {
    const { args, context: utl } = invocation;
    const text = args[1];
    if (args.length !== 2 || (text === "" && !flags.prefix)) {
      throw new Exit(EXIT.badArgs, "backup get needs a destination and a key");
    }
    utl.requireFormat("simple", "json");
    const wanted = utl.flags["write-out"] === "json" ? "json" : flags.format;
    const format = FORMATS.find((one) => one === wanted);
    if (format === undefined) throw new Exit(EXIT.badArgs, "--format must be yaml or json");
    const query = momentQueryOf(flags);
    const key = anyTextToBytes(text!);
    const folder = text!.slice(0, text!.lastIndexOf("/") + 1);
    const folderBytes = anyTextToBytes(folder).length;
    await withSource(invocation, flags, (source) =>
      atMoment(source, query, async (replay, moment) => {
        const all = await replay.read(flags.prefix ? prefixRange(key) : { key });
        const skipsLeased = flags.prefix && flags["skip-leased"];
        const pairs = all.filter(({ lease }) => lease === 0n || !skipsLeased);
        const leased = all.length - pairs.length;
        if (leased > 0) utl.err(`Keys with a lease, which need --skip-leased=false: ${leased}\n`);
        const mayBeFolder = !flags.prefix && (pairs.length === 0 || text === folder);
        if (mayBeFolder && utl.flags["write-out"] === "simple") utl.err(folderHint(text!));
        if (pairs.length === 0) {
          const what = flags.prefix
            ? `no ${leased > 0 ? "other " : ""}key begins with`
            : "there is no key";
          throw new Exit(EXIT.error, `${what} ${quoteBytes(key)} at ${moment.text}`);
        }
        const entries = pairs.map((pair) => ({
          name: pair.key.subarray(folderBytes),
          value: pair.value,
        }));
        for (const line of linesOf(entries, format)) utl.out(`${line}\n`);
        const quoted = shellWord(folder);
        utl.err(`Keys at ${moment.text}: ${pairs.length}\n`);
        utl.err(`To store them: quordctl import FILE --format ${format} --prefix ${quoted}\n`);
        if (pairs.some(({ lease }) => lease !== 0n))
          utl.err("The file holds no leases, so imported keys do not expire.\n");
      }),
    );
  },
});

function linesOf(entries: readonly Entry[], format: (typeof FORMATS)[number]): string[] {
  try {
    return writeKeyFile(entries, format);
  } catch (error) {
    throw error instanceof KeyFileError ? new Exit(EXIT.invalidInput, error.message) : error;
  }
}
