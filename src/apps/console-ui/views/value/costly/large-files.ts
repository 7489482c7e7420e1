/**
 * The work on files that are too costly for the console's process, which many people share. This
 * file is loaded on demand. Its functions throw the errors of the formats.
 */
import { concatBytes, isFileRecord } from "../../../../../common/base/index.ts";
import {
  type Entry,
  type KeyFileFormat,
  writeKeyFile,
} from "../../../../../wire/key-files/index.ts";
import { writeProperties } from "../../../../../wire/properties/index.ts";
import { readForFolder } from "../../../../../wire/settings-files/index.ts";
import type { ExportAnswer, TooCostly } from "../../../../console/api/value-types.ts";
import { getJson } from "../../../shell/api.ts";
import { href, type KeyJson, keyOf, type PairJson, valueOf } from "../../../shell/bytes.ts";

interface KeysPage {
  readonly revision: number;
  readonly keys: readonly PairJson[];
  readonly next?: string;
}

/** Parses a file into the body for `format=entries`, which `console/api/entry-list.ts` describes. */
export function entryListOf(
  file: Uint8Array,
  { options, folder }: TooCostly,
): { body: Uint8Array; warnings: string[]; hasProperties: boolean } {
  const warnings: string[] = [];
  const target = { options, folder: keyOf(folder) };
  const warn = (warning: string) => warnings.push(warning);
  const { entries, hasProperties = false } = readForFolder(file, target, warn);
  const parts = entries.flatMap(({ name, value }) => {
    const head = new DataView(new ArrayBuffer(8));
    head.setUint32(0, name.length, true);
    head.setUint32(4, value.length, true);
    return [new Uint8Array(head.buffer), name, value];
  });
  return { body: concatBytes(parts), warnings, hasProperties };
}

/** Does what `GET /api/export` does, with the keys read in pages. */
export async function exportInPage(
  folder: KeyJson,
  { format, rev }: { format: KeyFileFormat | "properties"; rev: number | undefined },
  signal: AbortSignal,
): Promise<ExportAnswer> {
  const prefix = keyOf(folder);
  const entries: Entry[] = [];
  let [revision, leased] = [0, 0];
  for (let path: string | undefined = href("/v1/keys", { prefix, rev }); path !== undefined;) {
    const page: KeysPage = await getJson<KeysPage>(path, {}, signal);
    for (const pair of page.keys) {
      if (isFileRecord(keyOf(pair))) continue;
      if (pair.lease !== undefined) leased++;
      else entries.push({ name: keyOf(pair).subarray(prefix.length), value: valueOf(pair) });
    }
    ({ revision, next: path } = page);
  }
  const lines = format === "properties" ? writeProperties(entries) : writeKeyFile(entries, format);
  const text = lines.map((line) => `${line}\n`).join("");
  return { folder, revision, count: entries.length, leased, text };
}
