/** Reads the file of an import, with the options that `quordctl import` has as flags. */
import { bytesToAnyText, EMPTY_BYTES } from "../../../common/base/index.ts";
import type { Query } from "../../../server/http-api/index.ts";
import {
  CONTINUATION_CHOICES,
  IMPORT_FORMATS,
  type ImportOptions,
  REPEATED_CHOICES,
  type Warn,
} from "../../../wire/key-files/index.ts";
import { readForFolder, type SettingsFile } from "../../../wire/settings-files/index.ts";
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
  "force",
  // With `format=entries`: the page has found that the names are those of properties.
  "has-properties",
] as const;

/** The entries to store below `folder`, in byte order. Throws `Problem` or `KeyFileError`. */
export function entriesIn(
  { query, bytes }: JobRequest,
  folder: Uint8Array,
  warn: Warn,
): SettingsFile {
  if (query.is("format", "entries"))
    return { entries: readEntryList(bytes), hasProperties: query.is("has-properties", "true") };
  return readForFolder(bytes, { options: optionsIn(query), folder }, warn);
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
    isForced: isSet("force"),
  };
}
