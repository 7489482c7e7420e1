// RFC 5280 §4.1:
//
//   Certificate       SEQUENCE
//     TBSCertificate  SEQUENCE
//       [0]?          INTEGER version, counted from 0
//       INTEGER       serial number
//       SEQUENCE      signature algorithm, the same as below
//       SEQUENCE      issuer
//       SEQUENCE      TIME not before, TIME not after
//       SEQUENCE      subject
//       SEQUENCE      public key
//       [1]? [2]?     unique ids, from version 2 on
//       [3]?          SEQUENCE of extensions, in version 3
//     SEQUENCE        signature algorithm
//     BIT STRING      signature

import { fail, Fields, hexNumber, INTEGER, NESTED, SEQUENCE, TAGGED } from "./der.ts";
import { type Extensions, readExtensions } from "./extensions.ts";
import { type DistinguishedName, readDistinguishedName } from "./names.ts";
import { type PublicKey, readAlgorithm, readPublicKey, type Signature } from "./signature.ts";

export interface Certificate extends Extensions {
  readonly der: Buffer;
  /** 1 to 3. */
  readonly version: number;
  /** In lower-case hexadecimal, without leading zeros. */
  readonly serial: string;
  readonly issuer: DistinguishedName;
  readonly subject: DistinguishedName;
  /** The period of validity in milliseconds since 1970. Both ends belong to it. */
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly key: PublicKey;
  readonly signature: Signature;
}

/**
 * Reads one certificate, in time linear in its size. Throws with the texts of Go's
 * `x509.ParseCertificate`.
 */
export function parseCertificate(der: Buffer): Certificate {
  const all = new Fields(der, "malformed certificate");
  const outer = all.enter();
  const signed = outer.whole(SEQUENCE, "malformed tbs certificate");
  const body = new Fields(signed, "malformed tbs certificate").enter();
  const version = readVersion(body);
  const serial = body.integerBytes(INTEGER, "malformed serial number");
  if (serial.readInt8() < 0) fail("negative serial number");
  const identifier = body.take(SEQUENCE, "malformed signature algorithm identifier");
  if (!identifier.equals(outer.take(SEQUENCE, "malformed algorithm identifier"))) {
    fail("inner and outer signature algorithm identifiers don't match");
  }
  const algorithm = readAlgorithm(new Fields(identifier, "malformed algorithm identifier"));
  const issuer = readDistinguishedName(body);
  const validity = body.enter(SEQUENCE, "malformed validity");
  const times = { notBeforeMs: validity.timeMs(), notAfterMs: validity.timeMs() };
  const subject = readDistinguishedName(body);
  const key = readPublicKey(body);
  const extensions = readRest(body, version);
  const { bytes, unused } = outer.bits("malformed signature");
  if (all.tag !== undefined) fail("trailing data");
  // Every algorithm signs with whole bytes, so a signature with unused bits is replaced by an empty
  // one, which never verifies.
  const signature = { algorithm, signed, value: unused === 0 ? bytes : Buffer.alloc(0) };
  return {
    der,
    version,
    serial: hexNumber(serial),
    issuer,
    subject,
    key,
    signature,
    ...times,
    ...extensions,
  };
}

/**
 * `subject.id` of a certificate, at a fraction of the cost of `parseCertificate`. It may throw the
 * same errors.
 */
export function subjectIdOf(der: Buffer): string {
  const body = new Fields(der, "malformed certificate").enter().enter();
  body.optional(NESTED);
  for (const tag of [INTEGER, SEQUENCE, SEQUENCE, SEQUENCE]) body.take(tag);
  return body.take(SEQUENCE).toString("latin1");
}

function readVersion(body: Fields): number {
  if (body.tag !== NESTED) return 1;
  const version = body.enter(NESTED, "malformed version").integer() + 1;
  if (version < 1) fail("malformed version");
  return version > 3 ? fail("invalid version") : version;
}

function readRest(body: Fields, version: number): Extensions {
  if (version === 1) return {};
  body.optional(TAGGED + 1, "malformed issuerUniqueID");
  body.optional(TAGGED + 2, "malformed subjectUniqueID");
  if (version === 2 || body.tag !== NESTED + 3) return {};
  return readExtensions(body.enter(NESTED + 3, "malformed extensions").enter());
}
