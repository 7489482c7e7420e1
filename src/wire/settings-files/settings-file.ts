import { type Entry, flatten, Source, sortedEntries, type Warn } from "../key-files/index.ts";
import { readIni } from "./ini.ts";
import { readProperties } from "./properties.ts";
import { readToml } from "./toml.ts";

export type SettingsFormat = "properties" | "toml" | "ini";

/**
 * The keys of a file, in byte order. `warn` is told of the first few places that other programs
 * read differently. Throws `KeyFileError`.
 */
export function readSettingsFile(bytes: Uint8Array, format: SettingsFormat, warn?: Warn): Entry[] {
  if (format === "properties") return sortedEntries(readProperties(bytes, warn));
  const source = new Source(bytes);
  return sortedEntries(
    flatten(source, format === "toml" ? readToml(source) : readIni(source, warn)),
  );
}
