/**
 * Joins two CRC32Cs without their bytes. A CRC is the remainder of a polynomial, so appending n
 * bytes multiplies it by x^(8n) and adds the CRC of those bytes. Polynomials are reflected: the
 * highest bit is x^0.
 */
const POLYNOMIAL = 0x82f63b78 | 0;
const ONE = 1 << 31;
const X_TO_THE_8 = ONE >>> 8;

/** The entry at `256 * k + digit` is x^(8n) for n = digit * 256^k. It is made on first use. */
let madePowers: Int32Array | undefined;

/** The CRC32C of two inputs in a row, from that of each. `secondBytes` is below 2^32. */
export function combineCrc32c(first: number, second: number, secondBytes: number): number {
  const powers = (madePowers ??= makePowers());
  let shifted = first | 0;
  for (let rest = secondBytes, at = 0; rest !== 0; rest >>>= 8, at += 256) {
    shifted = multiply(shifted, powers[at | (rest & 0xff)]!);
  }
  return (shifted ^ second) >>> 0;
}

/** The product modulo the polynomial. Masks stand for branches, which could not be predicted. */
function multiply(a: number, b: number): number {
  let product = 0;
  for (let bit = 0, term = b; bit < 32; bit++) {
    product ^= term & ((a << bit) >> 31);
    term = (term >>> 1) ^ (POLYNOMIAL & ((term << 31) >> 31));
  }
  return product;
}

function makePowers(): Int32Array {
  const powers = new Int32Array(4 * 256);
  for (let at = 0, base = X_TO_THE_8; at < powers.length; at += 256) {
    let power = ONE;
    for (let digit = 0; digit < 256; digit++) {
      powers[at + digit] = power;
      power = multiply(power, base);
    }
    base = power;
  }
  return powers;
}
