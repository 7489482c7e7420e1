/**
 * Tink's AES-GCM-HKDF Streaming AEAD with the parameters AES256_GCM_HKDF_1MB
 * (https://developers.google.com/tink/streaming-aead/aes_gcm_hkdf_streaming):
 *
 *   0   u8    40, the length of the header
 *   1   32    salt; the object's key is HKDF-SHA256(secret, salt, associated data)
 *   33  7     prefix of the nonces
 *   40  ...   blocks of ciphertext and a tag of 16 bytes; each ends at a multiple of 1 MiB
 *
 * A block's nonce is the prefix, its number as u32be, and a byte that is 1 for the last block. So
 * nobody can reorder blocks or cut them off. The associated data is the name of the object.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { spareMemory } from "../../common/base/index.ts";
import { ByteStream, type Chunks } from "../object-store/index.ts";
import { Damage } from "./errors.ts";

const HEADER_BYTES = 40;
const SALT_END = 33;
const TAG_BYTES = 16;
const BLOCK_BYTES = 1024 * 1024;

export async function* encrypt(plain: Chunks, secret: Uint8Array, name: string): Chunks {
  const header = randomBytes(HEADER_BYTES).fill(HEADER_BYTES, 0, 1);
  const key = objectKey(secret, header, name);
  yield header;
  for await (const { block, nonce } of blocksOf(new ByteStream(plain), header, TAG_BYTES)) {
    const cipher = createCipheriv("aes-256-gcm", key, nonce);
    yield cipher.update(block);
    cipher.final();
    yield cipher.getAuthTag();
  }
}

/** Yields only bytes that are authentic. Throws `Damage`. */
export async function* decrypt(sealed: Chunks, secret: Uint8Array, name: string): Chunks {
  const stream = new ByteStream(sealed);
  try {
    const header = await stream.take(HEADER_BYTES);
    if (header.length < HEADER_BYTES || header[0] !== HEADER_BYTES) {
      throw new Damage("it lacks the header of an encrypted object");
    }
    const key = objectKey(secret, header, name);
    for await (const { block, nonce } of blocksOf(stream, header, 0)) yield open(block, key, nonce);
  } finally {
    await stream.close();
  }
}

function open(block: Uint8Array, key: Uint8Array, nonce: Uint8Array): Uint8Array {
  try {
    const decipher = createDecipheriv("aes-256-gcm", key, nonce, { authTagLength: TAG_BYTES });
    const plain = decipher
      .setAuthTag(block.subarray(-TAG_BYTES))
      .update(block.subarray(0, -TAG_BYTES));
    decipher.final();
    return plain;
  } catch {
    throw new Damage("it fails authentication, so it was changed, cut or renamed");
  }
}

function objectKey(secret: Uint8Array, header: Uint8Array, name: string): Uint8Array {
  return new Uint8Array(hkdfSync("sha256", secret, header.subarray(1, SALT_END), name, 32));
}

/**
 * Cuts a stream into one or more blocks, and gives each its nonce. A block has at most
 * `BLOCK_BYTES` less `spare`, which leaves room for the tag that encryption adds. The first block
 * also leaves room for the header. A block is valid until the next one is asked for.
 */
async function* blocksOf(
  stream: ByteStream,
  header: Uint8Array,
  spare: number,
): AsyncIterable<{ block: Uint8Array; nonce: Uint8Array }> {
  const memory = spareMemory.take(BLOCK_BYTES - spare);
  try {
    for (let number = 0, isLast = false; !isLast; number++) {
      const block = await stream.fill(memory.subarray(number === 0 ? HEADER_BYTES : 0));
      isLast = await stream.isOver();
      const nonce = Buffer.alloc(12);
      nonce.set(header.subarray(SALT_END));
      nonce.writeUInt32BE(number, 7);
      nonce[11] = isLast ? 1 : 0;
      yield { block, nonce };
    }
  } finally {
    spareMemory.give(memory);
    await stream.close();
  }
}
