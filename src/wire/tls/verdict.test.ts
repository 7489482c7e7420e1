import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { TLSSocket } from "node:tls";
import { freshDir } from "../../../test/lib/processes.ts";
import { dial, Listener } from "../sockets/index.ts";
import { type KeyPair, pemText } from "../x509/index.ts";
import { has, type Holder, holder, issue, revocationList } from "../x509/testkit.ts";
import { clientSide, handshake, TlsIdentity, tlsServer, type TlsSettings } from "./index.ts";
import { CERTIFICATES, NO_TLS_FILES } from "./testkit.ts";

const [root, middle, app] = [holder("root"), holder("middle"), holder("app")];
const [CA, HERE] = [has.authority(), has.names("address:127.0.0.1")];
const ROOT = issue(root, root, [CA]);
const LIMITS = { timeoutMs: 60_000 };

const bundle = (ders: readonly Buffer[]): string => ders.map((der) => pemText(der)).join("");
const pairOf = ({ privateKey }: Holder, ...chain: Buffer[]): KeyPair => ({
  cert: bundle(chain),
  key: String(privateKey.export({ type: "pkcs8", format: "pem" })),
});
const USUAL = pairOf(app, issue(app, root, [HERE]));

function fileWith(contents: string | Buffer): string {
  const file = join(freshDir(), "file");
  writeFileSync(file, contents);
  return file;
}

/**
 * Whether the server's application gets a connection. Both sides trust `roots`. With `isPeer`, the
 * client is a member with the server's files.
 */
async function connects(
  { server = USUAL, client = USUAL, roots = [ROOT], isPeer = false },
  more: Partial<TlsSettings>,
): Promise<boolean> {
  const authorities = bundle(roots);
  const files = {
    certFile: fileWith(server.cert),
    keyFile: fileWith(server.key),
    trustedCaFile: fileWith(authorities),
  };
  const identity = new TlsIdentity({ ...NO_TLS_FILES, ...files, ...more });
  identity.check();
  const logger = { debug: () => {}, info: () => {}, warn: () => {} };
  let hasHeard = false;
  const listener = new Listener({
    secure: tlsServer({ identity, endpoint: "client", checksAddresses: false, logger }),
    onHttp2: (socket, _head, ready) => {
      ready();
      socket.once("data", () => {
        hasHeard = true;
        socket.end();
      });
    },
  });
  const host = "127.0.0.1";
  await listener.listen({ kind: "tcp", secure: true, host, port: 0 });
  const side = isPeer
    ? await identity.client()
    : clientSide({ certificate: client.cert, key: client.key, authorities });
  const raw = await dial({ host, port: listener.port }, LIMITS);
  await handshake(raw, side, { ...LIMITS, host, protocol: "h2" })
    .then((socket) => text(socket.end("?")))
    .catch(() => {});
  await listener.close();
  return hasHeard;
}

/** Presents the key pair as a server's and as a client's, in both versions of TLS. */
async function expect(outcome: "served" | "refused", pair: KeyPair, roots = [ROOT]): Promise<void> {
  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    for (const side of ["client", "server"]) {
      const isServed = await connects({ [side]: pair, roots }, { maxVersion });
      assert.equal(isServed ? "served" : "refused", outcome, `${side}, ${maxVersion}`);
    }
  }
}

test("all certificates that were sent count, also those that OpenSSL cannot link", async () => {
  const leaf = issue(app, middle, [HERE, has.issuerKeyId(1)]);
  const expired = issue(middle, root, [CA], { until: "210101000000Z" });
  await expect("served", pairOf(app, leaf, ROOT, expired, issue(middle, root, [CA, has.keyId(2)])));
  await expect("refused", pairOf(app, leaf, ROOT, expired));
});

test("a chain through a certificate that only OpenSSL can parse is refused", async () => {
  const odd = issue(middle, root, [CA, has.unknown(), has.unknown()]);
  await expect("refused", pairOf(app, issue(app, middle, [HERE]), odd));
});

test("a chain is not searched among more than 32 certificates", async () => {
  const chain = [
    issue(app, middle, [HERE, has.issuerKeyId(1)]),
    issue(middle, root, [CA, has.keyId(2)]),
  ];
  await expect("served", pairOf(app, ...chain, ...Array(30).fill(ROOT)));
  await expect("refused", pairOf(app, ...chain, ...Array(31).fill(ROOT)));
});

test("no byte passes with a chain that only OpenSSL trusts", async () => {
  const lax = issue(middle, middle, [has.keyUsage(0x04)]);
  await expect("refused", pairOf(app, issue(app, middle, [HERE])), [ROOT, lax]);
});

test("another's good certificate after the leaf does not help", async () => {
  const stranger = holder("app");
  await expect(
    "refused",
    pairOf(stranger, issue(stranger, stranger, [HERE]), issue(app, root, [HERE])),
  );
});

test("trusted authorities may have signed each other", async () => {
  await expect("served", USUAL, [issue(root, middle, [CA]), issue(middle, root, [CA])]);
});

test("the keys that Go takes are taken", async () => {
  for (const key of [1024, "P-521", "ed25519"]) {
    const owner = holder("root", key);
    await expect("served", pairOf(owner, issue(owner, root, [HERE])));
  }
  const owner = holder("app", 2048);
  await expect("served", pairOf(owner, issue(owner, root, [HERE, has.keyUsage(0x30)])));
});

test("a revoked certificate refuses its client, even if the chain does not need it", async () => {
  const crlFile = fileWith(CERTIFICATES["crl.der"]);
  const client = { ...USUAL, cert: USUAL.cert + CERTIFICATES["other.crt"] };
  assert.equal(await connects({}, { crlFile }), true);
  assert.equal(await connects({ client }, { crlFile }), false);
});

test("a revoked intermediate refuses its client without the call that leaks", async (t) => {
  const leaks = t.mock.method(TLSSocket.prototype, "getPeerX509Certificate");
  const client = pairOf(app, issue(app, middle), issue(middle, root, [CA], { serial: 7 }));
  assert.equal(await connects({ client }, { crlFile: fileWith(revocationList(root, 7)) }), false);
  assert.equal(leaks.mock.callCount(), 0);
});

test("a trusted authority's serial number counts only if the client sends it", async () => {
  const roots = [issue(root, root, [CA], { serial: 7 })];
  const crlFile = fileWith(revocationList(root, 7));
  const client = { ...USUAL, cert: USUAL.cert + bundle(roots) };
  assert.equal(await connects({ roots }, { crlFile }), true);
  assert.equal(await connects({ roots, client }, { crlFile }), false);
});

test("a revoked leaf with the serial number of its authority does not part the members", async () => {
  const roots = [issue(middle, root, [CA], { serial: 7 }), ROOT];
  const server = pairOf(app, issue(app, middle, [HERE], { serial: 8 }));
  const crlFile = fileWith(revocationList(middle, 7));
  assert.equal(await connects({ server, roots, isPeer: true }, { crlFile }), true);
});

// These tests use up the process's allowance for leaked certificates, so they come last.
test("after a stranger's flood, known chains are judged anew, and leak no more", async (t) => {
  const authority = issue(middle, root, [CA, has.keyId(2)], { serial: 7 });
  const clients = [1, 2].map((id) =>
    pairOf(app, issue(app, middle, [has.issuerKeyId(id)]), authority),
  );
  const expectAll = async (isServed: boolean, revoked: number): Promise<void> => {
    const crlFile = fileWith(revocationList(root, revoked));
    for (const client of clients) assert.equal(await connects({ client }, { crlFile }), isServed);
  };
  await expectAll(true, 8);
  const ballast = issue(root, root, [{ id: "1.2.3", value: Buffer.alloc(96 * 1024) }]);
  const stranger = pairOf(app, issue(app, app), ballast);
  for (let i = 0; i < 43; i++) assert.equal(await connects({ client: stranger }, {}), false);
  const leaks = t.mock.method(TLSSocket.prototype, "getPeerX509Certificate");
  await expectAll(true, 8);
  await expectAll(false, 7);
  assert.equal(await connects({ client: stranger }, {}), false);
  assert.equal(leaks.mock.callCount(), 0);
});

test("a trusted client cannot make a port with a revocation list leak without end", async (t) => {
  const crlFile = fileWith(revocationList(root, 7));
  const ballast = issue(middle, middle, [{ id: "1.2.3", value: Buffer.alloc(96 * 1024) }]);
  const client = pairOf(app, issue(app, root), ballast);
  const seven = issue(middle, root, [CA], { serial: 7 });
  const revoked = { client: pairOf(app, issue(app, middle), seven), roots: [ROOT, seven] };
  assert.equal(await connects(revoked, { crlFile }), false);
  const leaks = t.mock.method(TLSSocket.prototype, "getPeerX509Certificate");
  let handshakes = 0;
  do {
    assert.ok(handshakes++ <= 128, "more than 12 MiB have leaked");
    leaks.mock.resetCalls();
    assert.equal(await connects({ client }, { crlFile }), true);
  } while (leaks.mock.callCount() > 0);
  assert.equal(await connects(revoked, { crlFile }), false);
  assert.equal(leaks.mock.callCount(), 0);
});
