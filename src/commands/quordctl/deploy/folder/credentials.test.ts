import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { test } from "node:test";
import { findCredentials, privateKeysIn } from "./credentials.ts";

const newKey = () =>
  String(
    generateKeyPairSync("ec", { namedCurve: "P-256" }).privateKey.export({
      type: "pkcs8",
      format: "pem",
    }),
  );

test("a private key is found in a copy, in a bundle and within other settings", () => {
  const key = newKey();
  const credentials = { keys: privateKeysIn(key), words: [] };
  const findings = [
    [key.replaceAll("\n", "\r\n"), "whole"],
    [`-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n${key}`, "whole"],
    [JSON.stringify({ key }), "part"],
    [`key: |\n  ${key.replaceAll("\n", "\n  ")}`, "part"],
    [newKey(), "none"],
  ];
  for (const [text, finding] of findings)
    assert.equal(findCredentials(credentials, "/a", Buffer.from(text!)), finding, text);
});

test("a short password counts only alone, or as the value of one of quordctl's variables", () => {
  const credentials = { keys: [], words: ["root", "ci:root"] };
  const findings = {
    "root\r\n": "whole",
    "A=1\r\nETCDCTL_PASSWORD='root'\r\n": "whole",
    "  ETCDCTL_USER: ci:root": "whole",
    "root /var/www;": "none",
    "ETCDCTL_USER=rooted": "none",
  };
  for (const [text, finding] of Object.entries(findings))
    assert.equal(findCredentials(credentials, "/a", Buffer.from(text)), finding, text);
});

test("the certificate counts only alone, and so does each key in the folder of --certs", () => {
  const credentials = { keys: [], words: [], certificate: "OWN", folder: "/certs" };
  const findingOf = (path: string, text: string) =>
    findCredentials(credentials, path, Buffer.from(text));
  assert.equal(findingOf("/copy.crt", "OWN\n"), "whole");
  assert.equal(findingOf("/trusted.crt", "OTHER\nOWN\n"), "none");
  assert.equal(findingOf("/certs/ca.key", "OTHER"), "whole");
  assert.equal(findingOf("/tls/web.key", "OTHER"), "none");
});
