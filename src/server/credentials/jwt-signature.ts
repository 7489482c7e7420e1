import { constants, type KeyObject, verify } from "node:crypto";

const COMPACT = /^(?<signed>[\w-]+\.[\w-]+)\.(?<signature>[\w-]+)$/;

/** Rejects with the reason unless the token was signed by this method and key (RFC 7515). */
export async function verifySignature(
  token: string,
  method: string,
  key: KeyObject,
): Promise<void> {
  const parts = COMPACT.exec(token)?.groups;
  if (parts === undefined) throw new Error("token is malformed");
  const { decodeProtectedHeader } = await import("jose/decode/protected_header");
  const { alg, crit } = decodeProtectedHeader(token);
  if (alg !== method) throw new Error("invalid signing method");
  if (crit !== undefined) throw new Error("token has critical header parameters");
  if (alg?.startsWith("PS")) return verifyPss(alg, key, parts);
  const { compactVerify } = await import("jose/jws/compact/verify");
  await compactVerify(token, key);
}

/**
 * Verifies an RSA-PSS signature with a salt of any length, as Go does: OpenSSL and older Go
 * libraries sign with the longest salt. jose accepts only a salt as long as the hash.
 */
function verifyPss(
  method: string,
  key: KeyObject,
  { signed, signature }: Record<string, string>,
): Promise<void> {
  const { RSA_PKCS1_PSS_PADDING: padding, RSA_PSS_SALTLEN_AUTO: saltLength } = constants;
  return new Promise((resolve, reject) =>
    verify(
      method.replace("PS", "sha"),
      Buffer.from(signed!),
      { key, padding, saltLength },
      Buffer.from(signature!, "base64url"),
      (_, isValid) => (isValid ? resolve() : reject(new Error("signature verification failed"))),
    ),
  );
}
