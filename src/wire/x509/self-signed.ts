import { generateKeyPairSync } from "node:crypto";
import type { KeyPair } from "./key-pair.ts";
import {
  alternativeNames,
  basicConstraints,
  distinguishedName,
  extendedKeyUsage,
  keyUsage,
  subjectKeyId,
  type Validity,
  writeCertificate,
} from "./write.ts";

/**
 * Makes a certificate that signs itself, for a server with these names and addresses. It has the
 * fields that etcd's has.
 */
export function selfSign(options: Validity & { readonly hosts: readonly string[] }): KeyPair {
  const { hosts, from, until } = options;
  const { privateKey, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-521" });
  const name = distinguishedName({ O: "etcd" });
  const extensions = [
    keyUsage("signature", "encipherment", "revocations"),
    extendedKeyUsage("server"),
    basicConstraints({ isAuthority: true }),
    subjectKeyId(publicKey),
    ...(hosts.length === 0 ? [] : [alternativeNames(hosts)]),
  ];
  const contents = { issuer: name, subject: name, from, until, publicKey, extensions };
  return {
    cert: writeCertificate(contents, privateKey),
    key: privateKey.export({ type: "sec1", format: "pem" }).toString(),
  };
}
