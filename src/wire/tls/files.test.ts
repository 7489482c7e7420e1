import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { waitForChecks } from "../../common/files/testkit.ts";
import { parseCertificate, pemBlocks } from "../x509/index.ts";
import { followTlsFiles, readPem, tlsFilesProblem } from "./index.ts";
import { readSystemAuthorities } from "./system-authorities.ts";
import { CERTIFICATES } from "./testkit.ts";

const dir = mkdtempSync(join(tmpdir(), "pem-"));
after(() => rmSync(dir, { recursive: true }));

test("a certificate is found in its file however an editor saved that", () => {
  const text = CERTIFICATES["ca.crt"].toString();
  const [whole] = pemBlocks(text);
  const utf16 = Buffer.from(`\uFEFF${text}`, "utf16le");
  const saved = [
    text.replaceAll("\n", "\r\n"),
    text.replaceAll("\n", "\r"),
    `\uFEFF${text}`,
    `Certificate:\n    Data: \u00e4\n${text}`,
    utf16,
    Buffer.from(utf16).swap16(),
  ];
  const path = join(dir, "ca.crt");
  for (const file of saved) {
    writeFileSync(path, file);
    const [found] = pemBlocks(String(readPem(path)));
    assert.deepEqual(found?.der, whole!.der);
  }
});

function writeFiles() {
  const folder = mkdtempSync(join(dir, "files-"));
  const write = (name: keyof typeof CERTIFICATES): string => {
    writeFileSync(join(folder, name), CERTIFICATES[name]);
    return join(folder, name);
  };
  return {
    folder,
    certFile: write("peer.crt"),
    keyFile: write("peer.key"),
    caFile: write("ca.crt"),
  };
}

test("a client follows its files, and keeps the old contents while they are half written", async (t) => {
  waitForChecks(t);
  const files = writeFiles();
  const followed = followTlsFiles(files, (texts) => texts);
  const old = followed.current();
  writeFileSync(files.caFile, "");
  assert.equal(await followed.fresh(), old);
  writeFileSync(files.caFile, CERTIFICATES["ca.crt"]);
  writeFileSync(files.certFile, CERTIFICATES["other.crt"]);
  assert.equal(await followed.fresh(), old);
  writeFileSync(files.keyFile, CERTIFICATES["other.key"]);
  assert.equal((await followed.fresh()).certificate, String(CERTIFICATES["other.crt"]));
});

test("a renewed file may end with text, as the output of openssl s_client does", async (t) => {
  waitForChecks(t);
  const files = writeFiles();
  const followed = followTlsFiles(files, (texts) => texts);
  const two = String(CERTIFICATES["ca.crt"]) + CERTIFICATES["other.crt"];
  const countAfter = async (text: string): Promise<number | undefined> => {
    writeFileSync(files.caFile, text);
    return (await followed.fresh()).authorities?.length;
  };
  for (const cut of ["--", "-----BEGIN CERTIFICATE-----\n", "-----BEGIN X-----\nAAAA\n-----EN"])
    assert.equal(await countAfter(two + cut), 1);
  assert.equal(await countAfter(`${two}---\nServer certificate\n---\n`), 2);
});

test("files can be judged without a connection", () => {
  const files = writeFiles();
  assert.equal(tlsFilesProblem(files, { usage: "server", host: "localhost" }), undefined);
  assert.match(tlsFilesProblem(files, { usage: "server", host: "far" })!, /localhost, not far/);
  assert.match(
    tlsFilesProblem({ ...files, caFile: "" }, { usage: "client" })!,
    /unknown authority/,
  );
  rmSync(files.keyFile);
  assert.match(tlsFilesProblem(files, { usage: "client" })!, /peer.key: no such file/);
});

test("SSL_CERT_FILE and SSL_CERT_DIR replace the authorities of the system", () => {
  const { folder, caFile } = writeFiles();
  const none = join(dir, "none");
  const ca = parseCertificate(pemBlocks(String(CERTIFICATES["ca.crt"]))[0]!.der);
  const trusts = (env: NodeJS.ProcessEnv): boolean =>
    readSystemAuthorities({ SSL_CERT_FILE: none, SSL_CERT_DIR: none, ...env }).has(ca);
  assert.ok(!trusts({}));
  assert.ok(trusts({ SSL_CERT_FILE: caFile }));
  assert.ok(!trusts({ SSL_CERT_FILE: "/dev/zero" }), "an endless file is passed over");
  assert.ok(trusts({ NODE_EXTRA_CA_CERTS: caFile }));
  assert.ok(trusts({ SSL_CERT_DIR: `${none}:${folder}` }));
});
