/** Samples in DER, with each field as a part. */
import { type Part, wrapped } from "./inputs.ts";

const CONSTRUCTED = 0x20;
const OCTET_STRING = 0x04;
const SEQUENCE = 0x30;

function field(tag: number, ...parts: Part[]): Part {
  return wrapped(
    (content) => {
      const digits: number[] = [];
      for (let rest = content.length; rest > 0; rest >>= 8) digits.unshift(rest & 0xff);
      const length = content.length < 0x80 ? [content.length] : [0x80 | digits.length, ...digits];
      return String.fromCharCode(tag, ...length) + content;
    },
    ...parts,
  );
}

/** In a certificate, an OCTET STRING holds the fields of an extension. */
function partsOf(der: Buffer): Part[] {
  if (der.length === 0) return [];
  const [tag = 0, first = 0] = der;
  const start = first < 0x80 ? 2 : 2 + (first & 0x7f);
  const end = start + (first < 0x80 ? first : der.readUIntBE(2, start - 2));
  const content = der.subarray(start, end);
  const text = content.toString("latin1");
  const isNested = (tag & CONSTRUCTED) !== 0 || tag === OCTET_STRING;
  // The second byte is a part of its own: in a long OID it continues a number.
  const parts = isNested ? partsOf(content) : [text.slice(0, 1), text.slice(1, 2), text.slice(2)];
  return [field(tag, ...parts), ...partsOf(der.subarray(end))];
}

/** Made by OpenSSL, with names and name constraints of all kinds, usages and a policy. */
const BASE64 = `
MIIBgDCCATKgAwIBAgIBBzAFBgMrZXAwGDEKMAgGA1UECgwBbzEKMAgGA1UEAwwB
YTAgFw0yNjEyMjUxMTQ5MDNaGA8yMTI2MTIwMTExNDkwM1owGDEKMAgGA1UECgwB
bzEKMAgGA1UEAwwBYTAqMAUGAytlcAMhAJu30kqhDpTrFCXvv8hWy8B4Q049gPbm
x4X/67NP6hPDo4GeMIGbMA8GA1UdEwEB/wQFMAMBAf8wJAYDVR0RBB0wG4IDYS5i
hwR/AAABgQNhQGKGCXM6Ly9hLmIvYzAtBgNVHR4EJjAkoBQwBYIDYS5iMAWBA2FA
YjAEhgIuYqEMMAqHCH8AAAD/AAAAMBMGA1UdJQQMMAoGCCsGAQUFBwMCMAsGA1Ud
DwQEAwICBDARBgNVHSAECjAIMAYGBCqGSAUwBQYDK2VwA0EAyhFIniwBtsVDupTo
qXWNUAEFGQEttXpxA9ripEu6V/hsd+MrslUoW2AezxR2kTWQq+3YmjYvfJoP2e2L
jadRDw==
`;
export const CERTIFICATE = partsOf(Buffer.from(BASE64, "base64"))[0]!;

const TIME = field(0x17, "260101000000Z");
const REVOKED = field(SEQUENCE, field(SEQUENCE, field(0x02, "\0", "\x87"), TIME));
export const REVOCATION_LIST = field(
  SEQUENCE,
  field(SEQUENCE, field(SEQUENCE), field(SEQUENCE), TIME, REVOKED),
);
