/** The kinds of keys and signatures that Go accepts. `node:crypto` does the arithmetic. */
import { constants, createPublicKey, ECDH, type KeyObject, verify } from "node:crypto";
import { fail, Fields, INTEGER, NESTED, NULL, SEQUENCE } from "./der.ts";

type KeyType = "RSA" | "ECDSA" | "Ed25519";

export interface PublicKey {
  /** Undefined for a type with which Go verifies nothing. */
  readonly type: KeyType | undefined;
  /** The size of an RSA key. */
  readonly bits?: number;
  /** The whole SubjectPublicKeyInfo. */
  readonly der: Buffer;
}

export interface Signature {
  /** Undefined for an algorithm that Go does not know. */
  readonly algorithm: Algorithm | undefined;
  readonly signed: Buffer;
  readonly value: Buffer;
}

interface Algorithm {
  readonly key: KeyType;
  readonly hash?: string;
  /** In bytes; only for RSA-PSS. */
  readonly saltLength?: number;
}

const RSA = "1.2.840.113549.1.1.1";
const MGF1 = "1.2.840.113549.1.1.8";
const RSA_PSS = "1.2.840.113549.1.1.10";
const ECDSA = "1.2.840.10045.2.1";
const ED25519 = "1.3.101.112";
const RSA_BITS_MIN = 1024;
const UNCOMPRESSED_POINT = 4;

const CURVES: Readonly<Record<string, string>> = {
  "1.3.132.0.33": "secp224r1",
  "1.2.840.10045.3.1.7": "prime256v1",
  "1.3.132.0.34": "secp384r1",
  "1.3.132.0.35": "secp521r1",
};

const ALGORITHMS: Readonly<Record<string, Algorithm>> = {
  "1.2.840.113549.1.1.4": { key: "RSA", hash: "MD5" },
  "1.2.840.113549.1.1.5": { key: "RSA", hash: "SHA1" },
  "1.2.840.113549.1.1.11": { key: "RSA", hash: "SHA256" },
  "1.2.840.113549.1.1.12": { key: "RSA", hash: "SHA384" },
  "1.2.840.113549.1.1.13": { key: "RSA", hash: "SHA512" },
  "1.2.840.10045.4.1": { key: "ECDSA", hash: "SHA1" },
  "1.2.840.10045.4.3.2": { key: "ECDSA", hash: "SHA256" },
  "1.2.840.10045.4.3.3": { key: "ECDSA", hash: "SHA384" },
  "1.2.840.10045.4.3.4": { key: "ECDSA", hash: "SHA512" },
};

const PSS_BY_HASH: Readonly<Record<string, Algorithm>> = {
  "2.16.840.1.101.3.4.2.1": { key: "RSA", hash: "SHA256", saltLength: 32 },
  "2.16.840.1.101.3.4.2.2": { key: "RSA", hash: "SHA384", saltLength: 48 },
  "2.16.840.1.101.3.4.2.3": { key: "RSA", hash: "SHA512", saltLength: 64 },
};

/**
 * Why the signature is not valid for `key`, or its algorithm is refused; undefined if it is valid.
 */
export function signatureProblem(
  { algorithm, signed, value }: Signature,
  key: PublicKey,
): string | undefined {
  if (algorithm === undefined || key.type === undefined)
    return "x509: cannot verify signature: algorithm unimplemented";
  const { hash, saltLength } = algorithm;
  if (hash === "MD5" || hash === "SHA1") {
    const name = algorithm.key === "RSA" ? `${hash}-RSA` : `ECDSA-${hash}`;
    return `x509: cannot verify signature: insecure algorithm ${name}`;
  }
  if (algorithm.key !== key.type) {
    const type = `${key.type === "Ed25519" ? "" : "*"}${key.type.toLowerCase()}.PublicKey`;
    return `x509: signature algorithm specifies an ${algorithm.key} public key, but have public key of type ${type}`;
  }
  const weakness = keyProblem(key);
  if (weakness !== undefined) return weakness;
  const pss =
    saltLength === undefined ? {} : { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength };
  try {
    if (verify(hash, signed, { key: keyObject(key), ...pss }, value)) return undefined;
  } catch {
    // A key that OpenSSL cannot use counts as a failed verification.
  }
  return key.type === "RSA"
    ? "crypto/rsa: verification error"
    : `x509: ${key.type} verification failure`;
}

/** Why Go accepts no signature of this key; undefined if it accepts some. */
export function keyProblem({ type, bits = Infinity }: PublicKey): string | undefined {
  if (type === undefined) return "tls: certificate contains an unsupported type of public key";
  return bits < RSA_BITS_MIN ? `crypto/rsa: ${bits}-bit keys are insecure` : undefined;
}

const keyObjects = new WeakMap<PublicKey, KeyObject>();

/** The key for `node:crypto`. An authority's key is imported once for all handshakes. */
export function keyObject(key: PublicKey): KeyObject {
  const object =
    keyObjects.get(key) ?? createPublicKey({ key: key.der, format: "der", type: "spki" });
  keyObjects.set(key, object);
  return object;
}

/** Reads `SEQUENCE { SEQUENCE { OID, parameters? }, BIT STRING key }` (RFC 5280 §4.1.2.7). */
export function readPublicKey(fields: Fields): PublicKey {
  const der = fields.whole(SEQUENCE, "malformed spki");
  const info = new Fields(der, "malformed subjectPublicKey").enter();
  const { id, parameters } = readIdentifier(
    info.enter(SEQUENCE, "malformed public key algorithm identifier"),
  );
  const { bytes, unused } = info.bits();
  if (unused > 0) fail("malformed subjectPublicKey");
  switch (id) {
    case RSA:
      if (parameters.optional(NULL)?.length !== 0) fail("RSA key missing NULL parameters");
      return { type: "RSA", bits: rsaBits(bytes), der };
    case ECDSA:
      checkPoint(bytes, CURVES[parameters.oid("invalid ECDSA parameters")]);
      return { type: "ECDSA", der };
    case ED25519:
      if (parameters.tag !== undefined) fail("Ed25519 key encoded with illegal parameters");
      return bytes.length === 32 ? { type: "Ed25519", der } : fail("wrong Ed25519 public key size");
    default:
      return { type: undefined, der };
  }
}

function checkPoint(point: Buffer, curve: string | undefined): void {
  if (curve === undefined) fail("unsupported elliptic curve");
  if (point[0] !== UNCOMPRESSED_POINT) fail("invalid uncompressed public key");
  try {
    ECDH.convertKey(point, curve);
  } catch {
    fail("point not on curve");
  }
}

function rsaBits(key: Buffer): number {
  const fields = new Fields(key, "invalid RSA public key").enter();
  const modulus = fields.integerBytes(INTEGER, "invalid RSA modulus");
  const exponent = fields.integer(INTEGER, "invalid RSA public exponent");
  if (modulus.readInt8() < 0) fail("RSA modulus is not a positive number");
  if (exponent < 3 || exponent >= 2 ** 31) fail("invalid RSA public exponent");
  return 8 * (modulus.length - 1) + (32 - Math.clz32(modulus[0]!));
}

/** Reads the contents of a signature's AlgorithmIdentifier. */
export function readAlgorithm(fields: Fields): Algorithm | undefined {
  const { id, parameters } = readIdentifier(fields);
  if (id === ED25519 && parameters.tag === undefined) return { key: "Ed25519" };
  if (id !== RSA_PSS) return ALGORITHMS[id];
  try {
    return readPss(parameters.enter());
  } catch {
    // Unusual parameters make the algorithm unknown, and do not throw. A root with such a signature
    // stays usable, because a root's own signature is never checked.
    return undefined;
  }
}

/**
 * Reads the parameters of RSA-PSS (RFC 4055 §3.1). As in Go, the result is undefined unless message
 * and mask use the same hash, and the salt is as long as that hash.
 */
function readPss(fields: Fields): Algorithm | undefined {
  const algorithm = readPssHash(fields.enter(NESTED));
  const mask = readIdentifier(fields.enter(NESTED + 1).enter());
  const saltLength = fields.enter(NESTED + 2).integer();
  const trailer = fields.tag === NESTED + 3 ? fields.enter(NESTED + 3).integer() : 1;
  const isUsual = mask.id === MGF1 && readPssHash(mask.parameters) === algorithm && trailer === 1;
  return isUsual && saltLength === algorithm?.saltLength ? algorithm : undefined;
}

function readPssHash(fields: Fields): Algorithm | undefined {
  const { id, parameters } = readIdentifier(fields.enter());
  return parameters.tag === undefined || parameters.take(NULL).length === 0
    ? PSS_BY_HASH[id]
    : undefined;
}

function readIdentifier(fields: Fields): { readonly id: string; readonly parameters: Fields } {
  const id = fields.oid("malformed OID");
  const problem = "malformed parameters";
  const bytes = fields.tag === undefined ? Buffer.alloc(0) : fields.whole(fields.tag, problem);
  return { id, parameters: new Fields(bytes, problem) };
}
