/** Reads a key, and writes it only if it is still as it was read. */
import {
  bytesToBase64,
  EMPTY_BYTES,
  equalBytes,
  fileOfRecord,
  recordPrefixOf,
} from "../../../../common/base/index.ts";
import type { EditJson, Saved } from "../../../console/api/folder/folder-types.ts";
import type { ValueAnswer } from "../../../console/api/value-types.ts";
import { isBinary } from "../../parts/value-kind.ts";
import { getJson, problemOf, send } from "../../shell/api.ts";
import { keyOf, type PairJson, valueOf } from "../../shell/bytes.ts";
import { href, navigate } from "../../shell/router.ts";
import { folderOf, unlessEmpty } from "../keys/paths.ts";

export interface Stored extends ValueAnswer {
  /** Empty if the key is missing. */
  readonly value: Uint8Array;
  /** The revision of the last change; 0 if the key is missing. */
  readonly revision: number;
}

export async function readKey(
  key: Uint8Array,
  rev?: number,
  signal?: AbortSignal,
): Promise<Stored> {
  const answer = await getJson<ValueAnswer>("/api/value", { key, rev }, signal);
  const { pair } = answer;
  return { ...answer, value: pair ? valueOf(pair) : EMPTY_BYTES, revision: pair?.modRevision ?? 0 };
}

/** The file records of a key. A user who may read only that key finds none. */
export async function readRecords(file: Uint8Array): Promise<PairJson[]> {
  try {
    const { keys } = await getJson<{ keys: PairJson[] }>("/v1/keys", {
      prefix: recordPrefixOf(file),
    });
    return keys.filter((pair) => equalBytes(fileOfRecord(keyOf(pair)) ?? EMPTY_BYTES, file));
  } catch (error) {
    if (problemOf(error).status === 403) return [];
    throw error;
  }
}

/** Opens a key, and its folder in the tree. */
export function showKey(key: Uint8Array): void {
  navigate(href("/keys", { prefix: unlessEmpty(folderOf(key)), key }));
}

/** Whether hex suits the value better than text. */
export function isOpaque({ value, kubernetes }: Stored): boolean {
  return kubernetes === undefined ? isBinary(value) : kubernetes.encoding !== "json";
}

/**
 * Writes a key if its last change is still at the revision `over`; 0 means that it must not exist.
 * Resolves with the new revision, or with undefined if the key has changed. An existing key keeps
 * its lease, and `ttlSeconds` applies only to a new key. Rejects with `Problem`.
 */
export function writeKey(
  key: Uint8Array,
  body: Uint8Array,
  over: number,
  ttlSeconds?: number,
): Promise<number | undefined> {
  const params = { key, ttl: over === 0 ? ttlSeconds : "keep" };
  return unlessChanged(send("PUT", "/v1/keys", { params, body, headers: conditionOf(over) }));
}

/**
 * Deletes a key if its last change is still at the revision `over`, or with "any", if it exists.
 * Resolves with the new revision, or with undefined if the key has changed or is gone. Its file
 * records are deleted in the same revision.
 */
export async function deleteKey(
  key: Uint8Array,
  over: number | "any",
): Promise<number | undefined> {
  const records = await readRecords(key);
  if (records.length === 0)
    return unlessChanged(
      send("DELETE", "/v1/keys", { params: { key }, headers: conditionOf(over) }),
    );
  const seen = over === "any" ? (await readKey(key)).revision : over;
  const edits = [
    deletionOf(key, seen),
    ...records.map((it) => deletionOf(keyOf(it), it.modRevision)),
  ];
  return unlessChanged(send<Saved>("POST", "/api/edits", { body: { edits } }));
}

function deletionOf(key: Uint8Array, seen: number): EditJson {
  return { keyBase64: bytesToBase64(key), seen, valueBase64: null };
}

function conditionOf(revision: number | "any"): Record<string, string> {
  if (revision === "any") return { "If-Match": "*" };
  return revision === 0 ? { "If-None-Match": "*" } : { "If-Match": `"${revision}"` };
}

async function unlessChanged(write: Promise<{ revision: number }>): Promise<number | undefined> {
  try {
    return (await write).revision;
  } catch (error) {
    const { status, members } = problemOf(error);
    if (status === 412 || members["changed"] !== undefined) return undefined;
    throw error;
  }
}
