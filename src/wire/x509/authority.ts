/** A certificate authority for one cluster, and the certificates of its members and clients. */
import { createPublicKey, generateKeyPairSync, type KeyObject, randomBytes } from "node:crypto";
import type { Certificate } from "./certificate.ts";
import { field, SEQUENCE } from "./der.ts";
import {
  alternativeNames,
  authorityKeyId,
  basicConstraints,
  distinguishedName,
  extendedKeyUsage,
  keyUsage,
  subjectKeyId,
  type Validity,
  writeCertificate,
} from "./write.ts";

export interface Authority {
  readonly certificate: Certificate;
  readonly key: KeyObject;
}

/** Whom a certificate is for. The name of a client is its user. */
export type Subject =
  | { readonly kind: "member"; readonly name: string; readonly hosts: readonly string[] }
  | { readonly kind: "client"; readonly name: string };

/** A private key on the curve P-256, which every TLS library has and which signs fastest. */
export function newKey(): KeyObject {
  return generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey;
}

/** The certificate of a new authority with this private key, as PEM. */
export function authorityCertificate(key: KeyObject, validity: Validity): string {
  // The random part lets a person tell two authorities apart, also in error messages.
  const name = distinguishedName({ O: "quord", CN: `quord CA ${randomBytes(4).toString("hex")}` });
  const publicKey = createPublicKey(key);
  const extensions = [
    keyUsage("certificates", "revocations"),
    basicConstraints({ isAuthority: true }),
    subjectKeyId(publicKey),
  ];
  return writeCertificate({ issuer: name, subject: name, ...validity, publicKey, extensions }, key);
}

/**
 * The certificate for the holder of the private key `key`, as PEM. A member's has no common name,
 * so that it names no user. A client's cannot serve, so that its holder cannot pose as a member.
 */
export function issueCertificate(
  authority: Authority,
  { subject, key, ...validity }: Validity & { readonly subject: Subject; readonly key: KeyObject },
): string {
  const { subject: issuer, keyId } = authority.certificate;
  const publicKey = createPublicKey(key);
  const isMember = subject.kind === "member";
  const contents = {
    issuer: field(SEQUENCE, Buffer.from(issuer.id, "latin1")),
    subject: distinguishedName({ O: "quord", [isMember ? "OU" : "CN"]: subject.name }),
    ...validity,
    publicKey,
    extensions: [
      keyUsage("signature"),
      isMember ? extendedKeyUsage("server", "client") : extendedKeyUsage("client"),
      basicConstraints({ isAuthority: false }),
      subjectKeyId(publicKey),
      ...(keyId === undefined ? [] : [authorityKeyId(keyId)]),
      ...(isMember ? [alternativeNames(subject.hosts)] : []),
    ],
  };
  return writeCertificate(contents, authority.key);
}
