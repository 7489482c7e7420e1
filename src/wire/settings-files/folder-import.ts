/** The rules for an import into a folder. The console's server and its page both use them. */
import { equalBytes, quoteBytes } from "../../common/base/index.ts";
import {
  type Dump,
  type Entry,
  type ImportOptions,
  KeyFileError,
  likenessToDump,
  type Warn,
} from "../key-files/index.ts";
import { readSettingsFile, type SettingsFile } from "./settings-file.ts";

const SHOWN_BYTES_MAX = 200;

/**
 * A file whose entries are to be stored below `folder`. Their names leave the folder out. Throws
 * `KeyFileError`, also for a dump that is incomplete or has a key outside the folder.
 */
export function readForFolder(
  file: Uint8Array,
  { options, folder }: { options: ImportOptions; folder: Uint8Array },
  warn: Warn,
): SettingsFile {
  // Read as settings, a dump would become keys named `header/…` and `kvs`.
  if ((options.format === "json" || options.format === "yaml") && likenessToDump(file)?.isCertain)
    throw new KeyFileError("the file is a dump of etcd or Consul: choose that format");
  const settings = readSettingsFile(file, options, warn);
  return settings.dump ? { ...settings, entries: entriesBelow(folder, settings.dump) } : settings;
}

/** A dump has whole keys. They keep their names, so all of them must be in the folder. */
function entriesBelow(folder: Uint8Array, { entries, lacksKeys, lacksValues }: Dump): Entry[] {
  if (lacksKeys || lacksValues)
    throw new KeyFileError("the dump lacks keys or values: use quordctl import --incomplete");
  return entries.map(({ name, value }) => {
    if (equalBytes(name.subarray(0, folder.length), folder))
      return { name: name.subarray(folder.length), value };
    const rest = name.length > SHOWN_BYTES_MAX ? "…" : "";
    throw new KeyFileError(
      `the dump's key ${quoteBytes(name.subarray(0, SHOWN_BYTES_MAX))}${rest} is outside this ` +
        "folder: open a folder above it, or rename the keys with quordctl import --strip-prefix",
    );
  });
}
