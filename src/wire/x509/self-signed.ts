import { createHash, generateKeyPairSync, type KeyObject, randomBytes, sign } from "node:crypto";
import { isIP } from "node:net";
import {
  BIT_STRING,
  BOOLEAN,
  field,
  GENERALIZED_TIME,
  INTEGER,
  NESTED,
  OCTET_STRING,
  OID,
  SEQUENCE,
  SET,
  UTC_TIME,
} from "./der.ts";
import { ipBytes } from "./ip.ts";
import type { KeyPair } from "./key-pair.ts";
import { NAME_TAG } from "./names.ts";
import { pemText } from "./pem.ts";

// A certificate that signs itself, with the fields that etcd's has (RFC 5280 §4.1):
//
//   Certificate       SEQUENCE
//     TBSCertificate  SEQUENCE
//       [0]           INTEGER 2: version 3
//       INTEGER       serial number, 16 random bytes
//       SEQUENCE      ecdsa-with-SHA512
//       SEQUENCE      issuer: O=etcd
//       SEQUENCE      TIME not before, TIME not after
//       SEQUENCE      subject: the same as the issuer
//       SEQUENCE      public key, on the curve P-521
//       [3]           SEQUENCE of extensions: SEQUENCE { OID, BOOLEAN critical?, OCTET STRING }
//     SEQUENCE        ecdsa-with-SHA512
//     BIT STRING      signature

const PRINTABLE_STRING = 0x13;
const VERSION = NESTED;
const EXTENSIONS = NESTED + 3;

/** Makes a certificate for a server with these names and addresses. */
export function selfSign(options: {
  readonly hosts: readonly string[];
  readonly from: Date;
  readonly until: Date;
}): KeyPair {
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-521" });
  const body = field(
    SEQUENCE,
    field(VERSION, field(INTEGER, Uint8Array.of(2))),
    field(INTEGER, serialNumber()),
    ALGORITHM,
    NAME,
    field(SEQUENCE, time(options.from), time(options.until)),
    NAME,
    publicKey.export({ type: "spki", format: "der" }),
    field(EXTENSIONS, field(SEQUENCE, ...extensions(options.hosts, publicPoint(publicKey)))),
  );
  const signature = bits(sign("sha512", body, privateKey), 0);
  return {
    cert: pemText(field(SEQUENCE, body, ALGORITHM, signature)),
    key: privateKey.export({ type: "sec1", format: "pem" }).toString(),
  };
}

const bits = (bytes: Uint8Array, unused: number): Buffer =>
  field(BIT_STRING, Uint8Array.of(unused), bytes);
const oid = (...bytes: readonly number[]): Buffer => field(OID, Uint8Array.from(bytes));

const ALGORITHM = field(SEQUENCE, oid(0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x04));
const ORGANIZATION = oid(0x55, 0x04, 0x0a);
const NAME = field(
  SEQUENCE,
  field(SET, field(SEQUENCE, ORGANIZATION, field(PRINTABLE_STRING, Buffer.from("etcd")))),
);
const SERVER_AUTH = oid(0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x01);

/**
 * A random serial number. Its first byte is neither zero nor above 0x7f, so that DER reads it as a
 * positive integer without padding.
 */
function serialNumber(): Buffer {
  const number = randomBytes(16);
  number[0] = (number[0]! & 0x7f) | 0x40;
  return number;
}

/**
 * Encodes a time: as UTCTime with a two-digit year before 2050, and as GeneralizedTime from then
 * on.
 */
function time(date: Date): Buffer {
  const digits = date.toISOString().replace(/\.\d+|[-:T]/g, "");
  const isShort = date.getUTCFullYear() < 2050;
  return field(isShort ? UTC_TIME : GENERALIZED_TIME, Buffer.from(digits.slice(isShort ? 2 : 0)));
}

function extensions(hosts: readonly string[], point: Uint8Array): Buffer[] {
  const KEY_USAGE = [0x55, 0x1d, 0x0f];
  const EXTENDED_KEY_USAGE = [0x55, 0x1d, 0x25];
  const BASIC_CONSTRAINTS = [0x55, 0x1d, 0x13];
  const SUBJECT_KEY_ID = [0x55, 0x1d, 0x0e];
  const SUBJECT_NAMES = [0x55, 0x1d, 0x11];
  const keyId = createHash("sha256").update(point).digest().subarray(0, 20);
  const critical = field(BOOLEAN, Uint8Array.of(0xff));
  const extension = (
    id: readonly number[],
    value: Uint8Array,
    flag: Uint8Array = Buffer.alloc(0),
  ): Buffer => field(SEQUENCE, oid(...id), flag, field(OCTET_STRING, value));
  const names = [...hosts.filter((host) => isIP(host) === 0), ...hosts.filter(isIP)];
  return [
    // The key usages are digital signature, key encipherment and the signing of revocation lists.
    extension(KEY_USAGE, bits(Uint8Array.of(0b1010_0010), 1), critical),
    extension(EXTENDED_KEY_USAGE, field(SEQUENCE, SERVER_AUTH)),
    extension(BASIC_CONSTRAINTS, field(SEQUENCE, field(BOOLEAN, Uint8Array.of(0xff))), critical),
    extension(SUBJECT_KEY_ID, field(OCTET_STRING, keyId)),
    ...(names.length === 0
      ? []
      : [extension(SUBJECT_NAMES, field(SEQUENCE, ...names.map(generalName)))]),
  ];
}

function generalName(host: string): Buffer {
  const address = ipBytes(host);
  return address ? field(NAME_TAG.address, address) : field(NAME_TAG.dns, Buffer.from(host));
}

/** The public key without its algorithm. */
function publicPoint(key: KeyObject): Uint8Array {
  const { x = "", y = "" } = key.export({ format: "jwk" });
  return Buffer.concat([
    Uint8Array.of(4),
    Buffer.from(x, "base64url"),
    Buffer.from(y, "base64url"),
  ]);
}
