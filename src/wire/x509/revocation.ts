import {
  fail,
  Fields,
  GENERALIZED_TIME,
  hexNumber,
  INTEGER,
  NESTED,
  OID,
  SEQUENCE,
  UTC_TIME,
} from "./der.ts";
import { decodePem, pemBlocks } from "./pem.ts";

// Revocation lists (RFC 5280 §5.1), as far as is needed to know what they revoke:
//
//   CertificateList  SEQUENCE
//     TBSCertList    SEQUENCE
//       INTEGER?     version
//       SEQUENCE     signature algorithm
//       SEQUENCE     issuer
//       TIME         this update
//       TIME?        next update
//       SEQUENCE?    of SEQUENCE { INTEGER serial, … }
//       [0]?         extensions

const MALFORMED = "malformed crl";

/**
 * The serial numbers on all revocation lists of a file, in the form of `Certificate.serial`. The
 * file is DER or PEM; etcd reads only DER, and only the first list. Throws if the file has no list,
 * or a damaged one: skipping a list would admit the certificates that it revokes.
 */
export function revokedSerials(file: Buffer): Set<string> {
  const lists = file[0] === SEQUENCE ? listsInDer(file) : listsInPem(decodePem(file));
  if (lists.length === 0) fail(MALFORMED);
  return new Set(lists.flatMap(serialsOn));
}

function listsInDer(file: Buffer): Buffer[] {
  const fields = new Fields(file, MALFORMED);
  const lists: Buffer[] = [];
  while (fields.tag === SEQUENCE) lists.push(fields.whole(SEQUENCE));
  const rest = file.subarray(lists.reduce((sum, { length }) => sum + length, 0));
  // A final line end is harmless. Other bytes may hide a list.
  return rest.every((byte) => byte <= 0x20) ? lists : fail(MALFORMED);
}

/** The lists in a PEM file, which may also hold certificates. */
function listsInPem(pem: string): Buffer[] {
  const blocks = pemBlocks(pem);
  const count = (mark: string): number => pem.split(mark).length - 1;
  if (Math.max(count("-BEGIN"), count("-END")) > blocks.length) fail(MALFORMED);
  // Refuse a DER list hidden in the text: every DER list contains this byte, and text never does.
  if (pem.includes(String.fromCharCode(OID))) fail(MALFORMED);
  return blocks.filter(({ type }) => type !== "CERTIFICATE").flatMap(({ der }) => listsInDer(der));
}

function serialsOn(list: Buffer): string[] {
  const fields = new Fields(list, MALFORMED).enter().enter();
  fields.optional(INTEGER);
  fields.take(SEQUENCE);
  fields.take(SEQUENCE);
  const time = () => fields.optional(UTC_TIME) ?? fields.optional(GENERALIZED_TIME);
  if (time() === undefined) fail(MALFORMED);
  time();
  const entries = fields.tag === SEQUENCE ? [...fields.enter().each()] : [];
  // The entries are optional, so only the fields after them distinguish an empty list from a
  // damaged one.
  if (fields.tag === NESTED) for (const each of fields.enter(NESTED).enter().each()) each.take(OID);
  if (fields.tag !== undefined) fail(MALFORMED);
  return entries.map((entry) => hexNumber(entry.take(INTEGER)));
}
