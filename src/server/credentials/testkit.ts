import { generateKeyPairSync, randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { JWT_METHODS, type JwtKeyFiles } from "./jwt-keys.ts";

/** For tests: writes new keys for a signing method to `STEM.key` and `STEM.pub`. */
export function writeJwtKeys(stem: string, method: string, modulusLength = 2048): JwtKeyFiles {
  const files = { method, privateKeyFile: `${stem}.key`, publicKeyFile: `${stem}.pub` };
  const { type, curve: namedCurve } = JWT_METHODS.get(method)!;
  if (type === "secret") {
    writeFileSync(files.privateKeyFile, randomBytes(32));
    return { ...files, publicKeyFile: "" };
  }
  const size = { modulusLength, namedCurve };
  const { privateKey, publicKey } = generateKeyPairSync(type as "rsa", size);
  writeFileSync(files.privateKeyFile, privateKey.export({ type: "pkcs8", format: "pem" }));
  writeFileSync(files.publicKeyFile, publicKey.export({ type: "spki", format: "pem" }));
  return files;
}
