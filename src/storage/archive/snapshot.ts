/**
 * The content of a snapshot:
 *
 *   0   u32be  length of the description
 *   4   ...    the description, JSON: a `Description`
 *   ... ...    the file that `snapshot save` writes
 */
import { bytesToText, textToBytes } from "../../common/base/index.ts";
import { ByteStream, type Chunks } from "../object-store/index.ts";
import type { Archive } from "./archive.ts";
import { damaged, LONG, readObject } from "./envelope.ts";
import type { Snapshot } from "./names.ts";
import type { Identity } from "./plans/identity.ts";

/** The flags of the member that decide what an entry does. */
export interface ReplaySettings {
  readonly leaseTtlSecondsMin: number;
  readonly learnersMax: number;
  readonly persistCheckpoints: boolean;
}

const SETTING_TYPES: Readonly<Record<keyof ReplaySettings, string>> = {
  leaseTtlSecondsMin: "number",
  learnersMax: "number",
  persistCheckpoints: "boolean",
};

export interface Description {
  /** Undefined for a server that ships no log. */
  readonly settings?: ReplaySettings | undefined;
  /** quord before 0.9.1 wrote none. */
  readonly identity?: Identity | undefined;
}

const DESCRIPTION_BYTES_MAX = 64 * 1024;

export async function* encodeSnapshot(file: Chunks, { settings, identity }: Description): Chunks {
  const description = textToBytes(JSON.stringify({ settings, identity }));
  const length = Buffer.alloc(4);
  length.writeUInt32BE(description.length);
  yield Buffer.concat([length, description]);
  yield* file;
}

export interface OpenedSnapshot {
  /** Undefined for a snapshot of a server that ships no log. */
  readonly settings: ReplaySettings | undefined;
  /**
   * The snapshot is verified only when this stream has ended. Use none of its bytes before then.
   */
  readonly file: Chunks;
}

/**
 * Reads a snapshot's settings, and returns them with a stream of its file. This call and the stream
 * fail with an `ArchiveError` or a `StoreError`.
 */
export async function readSnapshot(archive: Archive, snapshot: Snapshot): Promise<OpenedSnapshot> {
  const stream = new ByteStream(readObject(archive, snapshot, LONG));
  const { settings } = await takeDescription(archive, snapshot, stream);
  return { settings, file: stream.rest() };
}

/** Whether the snapshot's server sent its log, so that entries after the snapshot should exist. */
export async function hasLog(archive: Archive, snapshot: Snapshot): Promise<boolean> {
  return (await readDescription(archive, snapshot)).settings !== undefined;
}

/** Reads only the beginning of the snapshot. Fails with an `ArchiveError` or a `StoreError`. */
export async function readDescription(archive: Archive, snapshot: Snapshot): Promise<Description> {
  const stream = new ByteStream(readObject(archive, snapshot));
  const description = await takeDescription(archive, snapshot, stream);
  await stream.close();
  return description;
}

async function takeDescription(
  archive: Archive,
  snapshot: Snapshot,
  stream: ByteStream,
): Promise<Description> {
  const head = Buffer.from(await stream.take(4));
  const length = head.length === 4 ? Math.min(head.readUInt32BE(), DESCRIPTION_BYTES_MAX) : 0;
  const description = parseDescription(await stream.take(length));
  if (description !== undefined) return description;
  await stream.close();
  throw damaged(archive, snapshot, "it does not begin with the description of a snapshot");
}

function parseDescription(bytes: Uint8Array): Description | undefined {
  try {
    const parsed = JSON.parse(bytesToText(bytes));
    if (typeof parsed !== "object" || Array.isArray(parsed)) return undefined;
    const { settings, identity: found } = parsed;
    const identity = found?.changes instanceof Object ? found : undefined;
    if (settings === undefined) return { identity };
    const types = Object.entries(SETTING_TYPES);
    return types.every(([name, type]) => typeof settings[name] === type)
      ? { settings, identity }
      : undefined;
  } catch {
    return undefined;
  }
}
