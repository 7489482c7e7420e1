import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { CERTIFICATES } from "../../wire/tls/testkit.ts";
import { withCerts } from "./certs.ts";
import { type Config, makeConfig } from "./config.ts";
import { readConfigFile } from "./file/config-file.ts";
import { type Note, parseFlags } from "./flags.ts";

const folder = mkdtempSync(join(tmpdir(), "config-certs-"));
after(() => rmSync(folder, { recursive: true }));
for (const [name, bytes] of Object.entries(CERTIFICATES)) writeFileSync(join(folder, name), bytes);

const config = (...args: string[]): Config =>
  makeConfig(parseFlags([`--certs=${folder}`, "--name=peer", ...args], {}));

test("--certs, its variable and its key make both ports demand certificates", async () => {
  const file = join(folder, "config.yml");
  writeFileSync(file, `name: peer\ncerts: ${folder}\n`);
  const others = [parseFlags(["--name=peer"], { QUORD_CERTS: folder }), await readConfigFile(file)];
  for (const { clientTls, peerTls } of [config(), ...others.map((flags) => makeConfig(flags))]) {
    for (const { certFile, keyFile, trustedCaFile, clientCertAuth } of [clientTls, peerTls]) {
      const paths = ["peer.crt", "peer.key", "ca.crt"].map((name) => join(folder, name));
      assert.deepEqual([certFile, keyFile, trustedCaFile, clientCertAuth], [...paths, true]);
    }
    assert.deepEqual([clientTls.admitsOnlyServers, peerTls.admitsOnlyServers], [undefined, true]);
  }
});

test("ETCD_CERTS, which scripts for etcd export for themselves, sets nothing", () => {
  assert.equal(makeConfig(parseFlags([], { ETCD_CERTS: folder })).certs, "");
  assert.equal(parseFlags(["--certs=a"], { ETCD_CERTS: folder }).values.get("certs"), "a");
});

test("with --certs the default URLs are https, and given ones stay as they are", () => {
  const { listenClientUrls, advertiseClientUrls, listenPeerUrls, initialCluster } = config();
  assert.deepEqual(
    [listenClientUrls, advertiseClientUrls, listenPeerUrls, initialCluster].map(String),
    [
      "https://localhost:2379",
      "https://localhost:2379",
      "https://localhost:2380",
      "peer=https://localhost:2380",
    ],
  );
  const plain = "http://127.0.0.1:1";
  assert.deepEqual(config(`--listen-peer-urls=${plain}`).listenPeerUrls, [plain]);
});

test("a flag wins over --certs, but an empty one does not open a port", () => {
  const { clientTls, peerTls } = config(
    "--cert-file=a",
    "--key-file=b",
    "--client-cert-auth=false",
    "--peer-trusted-ca-file=",
  );
  assert.deepEqual(
    [clientTls.certFile, clientTls.keyFile, clientTls.clientCertAuth],
    ["a", "b", false],
  );
  assert.equal(clientTls.trustedCaFile, join(folder, "ca.crt"));
  assert.equal(peerTls.trustedCaFile, join(folder, "ca.crt"));
});

test("a member without a pair in the folder does not start, and names what it has looked for", () => {
  const message = `--certs: ${folder} has no m1.crt and no tls.crt and no localhost.crt`;
  assert.throws(() => config("--name=m1"), { message });
  assert.throws(() => config(`--certs=${folder}/none`), /--certs: .*none: no such file/);
});

test("with a members file, the host of the member's line can choose its pair", () => {
  const early = config("--name=m1", "--members-file=members");
  const { peerTls } = withCerts({ ...early, advertisePeerUrls: ["https://far.example:2380"] });
  assert.equal(peerTls.certFile, join(folder, "far.crt"));
});

test("a member warns if the others will refuse its certificate", () => {
  const warning = (name: string, host: string): string => {
    const notes: Note[] = [];
    const url = `--initial-advertise-peer-urls=https://${host}:2380`;
    const flags = parseFlags([`--certs=${folder}`, `--name=${name}`, url], {});
    makeConfig(flags, { onNote: (note) => notes.push(note) });
    return JSON.stringify(notes.filter(({ message }) => message.includes("will refuse")));
  };
  assert.equal(warning("peer", "127.0.0.1"), "[]");
  assert.match(warning("peer", "10.0.0.1"), /valid for 127\.0\.0\.1, not 10\.0\.0\.1/);
  assert.match(warning("stranger", "127.0.0.1"), /unknown authority/);
});
