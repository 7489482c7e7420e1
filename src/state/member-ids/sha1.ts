const BLOCK_BYTES = 64;
const ROUNDS = 80;

/** One constant for each twenty rounds. */
const CONSTANTS = [0x5a827999, 0x6ed9eba1, 0x8f1bbcdc, 0xca62c1d6] as const;

/**
 * SHA-1 (RFC 3174), for ids, which are hashes of a few dozen bytes. Node's own function would load
 * a module of 1 MB that members need for nothing else.
 */
export function sha1(bytes: Uint8Array): Buffer {
  const state = Uint32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0);
  const blocks = Math.ceil((bytes.length + 9) / BLOCK_BYTES);
  const padded = Buffer.alloc(blocks * BLOCK_BYTES);
  padded.set(bytes);
  padded[bytes.length] = 0x80;
  padded.writeBigUInt64BE(8n * BigInt(bytes.length), padded.length - 8);
  const words = new Uint32Array(ROUNDS);
  for (let at = 0; at < padded.length; at += BLOCK_BYTES) {
    for (let i = 0; i < 16; i++) words[i] = padded.readUInt32BE(at + 4 * i);
    for (let i = 16; i < ROUNDS; i++) {
      words[i] = rotate(words[i - 3]! ^ words[i - 8]! ^ words[i - 14]! ^ words[i - 16]!, 1);
    }
    addBlock(state, words);
  }
  const digest = Buffer.alloc(4 * state.length);
  state.forEach((word, i) => digest.writeUInt32BE(word, 4 * i));
  return digest;
}

function addBlock(state: Uint32Array, words: Uint32Array): void {
  let [a, b, c, d, e] = state as unknown as [number, number, number, number, number];
  for (let i = 0; i < ROUNDS; i++) {
    const part = Math.floor(i / 20);
    const mixed =
      part === 0 ? (b & c) | (~b & d) : part === 2 ? (b & c) | (b & d) | (c & d) : b ^ c ^ d;
    const next = (rotate(a, 5) + mixed + e + CONSTANTS[part]! + words[i]!) | 0;
    [a, b, c, d, e] = [next, a, rotate(b, 30), c, d];
  }
  [a, b, c, d, e].forEach((word, i) => (state[i] = state[i]! + word));
}

const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));
