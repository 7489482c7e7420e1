import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from "node:crypto";
import { type ReadFile, readFileNow } from "../../common/files/index.ts";
import { readPem } from "../../wire/tls/index.ts";
import { pemBlocks, pemText } from "../../wire/x509/index.ts";

/** The key that a signing method needs. */
interface KeyKind {
  /** The name in error texts. */
  readonly name: string;
  readonly type: string;
  readonly curve?: string;
}

const SECRET: KeyKind = { name: "HMAC", type: "secret" };
const RSA: KeyKind = { name: "RSA", type: "rsa" };
const ecdsa = (curve: string): KeyKind => ({ name: "ECDSA", type: "ec", curve });

/** The signing methods of etcd (RFC 7518 section 3.1, RFC 8037). */
export const JWT_METHODS: ReadonlyMap<string, KeyKind> = new Map([
  ["HS256", SECRET],
  ["HS384", SECRET],
  ["HS512", SECRET],
  ["RS256", RSA],
  ["RS384", RSA],
  ["RS512", RSA],
  ["PS256", RSA],
  ["PS384", RSA],
  ["PS512", RSA],
  ["ES256", ecdsa("prime256v1")],
  ["ES384", ecdsa("secp384r1")],
  ["ES512", ecdsa("secp521r1")],
  ["EdDSA", { name: "Ed25519", type: "ed25519" }],
]);

/** The smallest RSA key that RFC 7518 section 3.3 allows. */
const RSA_BITS_MIN = 2048;

const MISSING = "auth: missing key data";

/** An empty text stands for no file. */
export interface JwtKeyFiles {
  /** A name in `JWT_METHODS`. */
  readonly method: string;
  /** A public key or a certificate, in PEM. */
  readonly publicKeyFile: string;
  /** A private key in PEM. For HMAC, all bytes of the file are the secret. */
  readonly privateKeyFile: string;
}

export interface JwtKeys {
  readonly verifying: KeyObject;
  /** Undefined if another service signs the tokens. */
  readonly signing: KeyObject | undefined;
}

/** Reads and checks the keys. Throws the system's error, or an Error with etcd's text. */
export function readJwtKeys(
  { method, publicKeyFile, privateKeyFile }: JwtKeyFiles,
  read: ReadFile = readFileNow,
): JwtKeys {
  if (JWT_METHODS.get(method) === SECRET) return readSecret(privateKeyFile, read);
  const signing = readKey(privateKeyFile, "private", method, read);
  const given = readKey(publicKeyFile, "public", method, read);
  const verifying = signing === undefined ? given : createPublicKey(signing);
  if (verifying === undefined) throw new Error(MISSING);
  if (given?.equals(verifying) === false) {
    throw new Error("auth: public and private keys don't match");
  }
  return { verifying, signing };
}

function readSecret(file: string, read: ReadFile): JwtKeys {
  const secret = file === "" ? undefined : read(file);
  if (!secret?.length) throw new Error(MISSING);
  const key = createSecretKey(secret);
  return { verifying: key, signing: key };
}

function readKey(
  file: string,
  half: "private" | "public",
  method: string,
  read: ReadFile,
): KeyObject | undefined {
  if (file === "") return undefined;
  const key = parseKey(readPem(file, read), half);
  const { name, type, curve } = JWT_METHODS.get(method)!;
  if (key.asymmetricKeyType !== type) throw new Error(`key is not a valid ${name} ${half} key`);
  const { namedCurve, modulusLength: bits = RSA_BITS_MIN } = key.asymmetricKeyDetails!;
  if (namedCurve !== curve) {
    throw new Error(`${method} needs a key on the curve ${curve}, and ${file} has ${namedCurve}`);
  }
  if (bits < RSA_BITS_MIN) {
    throw new Error(`${method} needs a key of at least ${RSA_BITS_MIN} bits; ${file} has ${bits}`);
  }
  return key;
}

/** The labels under which OpenSSL reads each encoding that Go tries. */
const LABELS = {
  private: ["PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY"],
  public: ["PUBLIC KEY", "CERTIFICATE", "RSA PUBLIC KEY"],
} as const;

/**
 * Go's JWT library takes the first block, whatever its label says, and tries each encoding on it.
 * If that block is no key, such as the parameters of a curve, the labels in the file decide.
 */
function parseKey(pem: Buffer, half: "private" | "public"): KeyObject {
  const [first] = pemBlocks(String(pem));
  const relabelled = first ? LABELS[half].map((label) => pemText(first.der, label)) : [];
  let cause: unknown;
  for (const text of [...relabelled, pem]) {
    try {
      return half === "private" ? createPrivateKey(text) : createPublicKey(text);
    } catch (error) {
      cause = error;
    }
  }
  throw new Error("invalid key: Key must be a PEM encoded PKCS1 or PKCS8 key", { cause });
}
