import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { clientFilesIn, memberFilesIn } from "./folder.ts";

const top = mkdtempSync(join(tmpdir(), "tls-folder-"));
after(() => rmSync(top, { recursive: true }));

const NONE = { certFile: "", keyFile: "", caFile: "" };

function folderWith(pairs: string): string {
  const folder = mkdtempSync(join(top, "certs-"));
  for (const name of ["ca", ...pairs.split(" ")]) writeFileSync(join(folder, `${name}.crt`), "");
  return folder;
}

test("a member takes the pair of its name, the shared one, or that of its host", () => {
  const cases = [
    ["m1 tls db", "m1", "db.example", "m1.crt"],
    ["tls db", "m1", "db.example", "tls.crt"],
    ["m2 db", "m1", "DB.example", "db.crt"],
    ["m1 m2", "M1.example", "localhost", "m1.crt"],
    ["10.0.0.1 10.0.0.2", "m2", "10.0.0.2", "10.0.0.2.crt"],
    ["fd00__1", "m1", "FD00:0::1", "fd00__1.crt"],
  ] as const;
  for (const [pairs, name, host, expected] of cases) {
    const { certFile } = memberFilesIn(folderWith(pairs), { name, hosts: [host] }, NONE);
    assert.equal(basename(certFile), expected);
  }
});

test("a member never takes the pair of the authority, the administrator or another member", () => {
  for (const name of ["ca", "root", "m1", "../m2"]) {
    const member = { name, hosts: [`${name}.example`] };
    assert.throws(() => memberFilesIn(folderWith("root m2"), member, NONE), /has no .*tls\.crt/);
  }
});

test("a client takes the administrator's pair, the shared one, or the only one", () => {
  const chosen = (pairs: string) => basename(clientFilesIn(folderWith(pairs), NONE).keyFile);
  assert.deepEqual(["app root tls", "app tls", "app"].map(chosen), [
    "root.key",
    "tls.key",
    "app.key",
  ]);
  assert.throws(() => chosen("app web"), /has no root\.crt and no tls\.crt$/);
});

test("a path that is given wins, and a whole pair needs none in the folder", () => {
  const folder = folderWith("app web");
  const pair = { certFile: "my.crt", keyFile: "my.key" };
  const caFile = join(folder, "ca.crt");
  assert.deepEqual(clientFilesIn(folder, { ...NONE, ...pair }), { ...pair, caFile });
  assert.equal(clientFilesIn(folderWith("root"), { ...NONE, caFile: "my" }).caFile, "my");
  assert.deepEqual(clientFilesIn("", NONE), NONE);
});
