/** Reads the file of an import, with the options that `quordctl import` has as flags. */
import { bytesToAnyText, EMPTY_BYTES, equalBytes } from "../../../common/base/index.ts";
import { Problem, type Query, shown } from "../../../server/http-api/index.ts";
import {
  CONTINUATION_CHOICES,
  type Dump,
  type Entry,
  IMPORT_FORMATS,
  type ImportOptions,
  likenessToDump,
  REPEATED_CHOICES,
  type Warn,
} from "../../../wire/key-files/index.ts";
import { readSettingsFile } from "../../../wire/settings-files/index.ts";
import { readEntryList } from "./entry-list.ts";
import type { JobRequest } from "./request.ts";

export const FILE_PARAMETERS = [
  "name",
  "format",
  "encoding",
  "document",
  "profile",
  "repeated",
  "continuation",
  "inline-comments",
  "skip-directives",
] as const;

/** The entries to store below `folder`, in byte order. Throws `Problem` or `KeyFileError`. */
export function entriesIn(
  { query, bytes }: JobRequest,
  folder: Uint8Array,
  warn: Warn,
): readonly Entry[] {
  if (query.is("format", "entries")) return readEntryList(bytes);
  const options = optionsIn(query);
  // Read as settings, a dump would become keys named `header/…` and `kvs`.
  if ((options.format === "json" || options.format === "yaml") && likenessToDump(bytes)?.isCertain)
    throw new Problem(400, "the file is a dump of etcd or Consul: choose that format");
  const { entries, dump } = readSettingsFile(bytes, options, warn);
  return dump ? entriesBelow(folder, dump) : entries;
}

export function optionsIn(query: Query): ImportOptions {
  const text = (name: string): string => bytesToAnyText(query.bytes(name) ?? EMPTY_BYTES);
  const isSet = (name: string): boolean => query.choice(name, ["false", "true"]) === "true";
  const format = query.choice("format", ["auto", ...IMPORT_FORMATS, "entries"]);
  return {
    name: text("name"),
    format: format === "auto" || format === "entries" ? undefined : format,
    encoding: text("encoding"),
    document: query.number("document") ?? 0,
    profiles: text("profile").match(/[^\s,]+/g) ?? [],
    repeated: query.choice("repeated", REPEATED_CHOICES),
    continuation: query.choice("continuation", CONTINUATION_CHOICES),
    hasInlineComments: isSet("inline-comments"),
    skipsDirectives: isSet("skip-directives"),
  };
}

/** A dump has whole keys. They keep their names, so all of them must be in the open folder. */
function entriesBelow(folder: Uint8Array, { entries, lacksKeys, lacksValues }: Dump): Entry[] {
  if (lacksKeys || lacksValues)
    throw new Problem(400, "the dump lacks keys or values: use quordctl import --incomplete");
  return entries.map(({ name, value }) => {
    if (equalBytes(name.subarray(0, folder.length), folder))
      return { name: name.subarray(folder.length), value };
    throw new Problem(
      400,
      `the dump's key ${shown(name)} is outside this folder: open a folder above it, ` +
        "or rename the keys with quordctl import --strip-prefix",
    );
  });
}
