import { createHash } from "node:crypto";
import { cluster, maintenance } from "../../../client/core/index.ts";
import { Problem } from "../../../server/http-api/index.ts";
import { type ApiRequest, Download } from "./request.ts";

const DIGEST_BYTES = 32;

/**
 * Downloads a snapshot. It is a POST so that `--read-only` refuses it: the file holds the hashes of
 * all passwords, from which a reader could gain more rights.
 */
export async function postSnapshot({ client, context, signal }: ApiRequest): Promise<Download> {
  // The client does not retry a stream. So a unary call first waits for a leader, and renews an
  // expired token.
  await client.call(cluster.memberList, { linearizable: true }, context);
  async function* pieces(): AsyncGenerator<Uint8Array> {
    const stream = await client.stream(maintenance.snapshot, { signal, requireLeader: true });
    try {
      stream.send({});
      stream.end();
      for (let piece = await stream.next(); piece; piece = await stream.next()) yield piece.blob;
    } finally {
      stream.cancel();
    }
  }
  return new Download("snapshot.db", verified(pieces()));
}

/** Passes a snapshot on, and fails unless its last 32 bytes are the SHA-256 of all before them. */
export async function* verified(
  pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  let tail = Buffer.alloc(0);
  for await (const piece of pieces) {
    const bytes = Buffer.concat([tail, piece]);
    const body = bytes.subarray(0, -DIGEST_BYTES);
    tail = bytes.subarray(body.length);
    hash.update(body);
    if (body.length > 0) yield body;
  }
  if (!hash.digest().equals(tail)) throw new Problem(502, "the snapshot fails its checksum");
  yield tail;
}
