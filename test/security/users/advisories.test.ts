/** Bypasses of users and permissions that etcd had, and variants of them. See SECURITY.md. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { writeJwtKeys } from "../../../src/server/credentials/testkit.ts";
import { api, decodeMessage, encodeMessage } from "../../../src/wire/proto/index.ts";
import { freshDir } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";
import { BAD_TOKEN, bytes, DENIED, OK, passwordOf, pathOf, Fixture } from "./fixture.ts";

const [own, secret, dropBox] = [bytes("own"), bytes("secret"), bytes("drop box")];
const FOREIGN_LEASE = 7n;

const fixture = await Fixture.start();
await fixture.permit("WRITE", "drop box");
await fixture.permit("READ", "public");
await fixture.asRoot("LeaseGrant", { ID: FOREIGN_LEASE, TTL: 1000 });
await fixture.asRoot("Put", { key: secret, lease: FOREIGN_LEASE });
const owner = await fixture.logIn("owner");
after(() => fixture.stop());

/** The answers to an operation at depths 1 to 3 of both branches, alone and beside a write. */
async function nested(operation: object): Promise<string[]> {
  const outcomes = new Set<string>();
  for (const branch of ["success", "failure"]) {
    for (const beside of [[], [{ requestPut: { key: bytes("own too") } }]]) {
      let txn: object = { [branch]: [operation, ...beside] };
      for (let depth = 1; depth <= 3; depth++) {
        outcomes.add(await fixture.ask(owner, "Txn", txn));
        txn = { [branch]: [{ requestTxn: txn }] };
      }
    }
  }
  return [...outcomes];
}

test("nested transactions need the same permissions (CVE-2026-33343)", async () => {
  for (const kind of ["requestRange", "requestPut", "requestDeleteRange", "requestTxn"]) {
    const on = (key: Uint8Array) => nested({ [kind]: { key, compare: [{ key }] } });
    assert.deepEqual([await on(own), await on(secret)], [[OK], [DENIED]], kind);
  }
});

test("the previous value needs the permission to read (CVE-2026-44283)", async () => {
  for (const method of ["Put", "DeleteRange"]) {
    const request = { key: dropBox, prevKv: true };
    assert.equal(await fixture.ask(owner, method, { key: dropBox }), OK);
    assert.equal(await fixture.ask(owner, method, request), DENIED);
    assert.deepEqual(await nested({ [`request${method}`]: request }), [DENIED]);
  }
});

test("a key cannot be attached to the lease of another user (CVE-2026-44283)", async () => {
  const request = { key: own, lease: FOREIGN_LEASE };
  assert.equal(await fixture.ask(owner, "Put", request), DENIED);
  assert.deepEqual(await nested({ requestPut: request }), [DENIED]);
});

test("a foreign lease among other renewals ends their stream, after the answers before it", async () => {
  await fixture.asRoot("LeaseGrant", { ID: 50n, TTL: 500 });
  const answers: string[] = [];
  const ended = Promise.withResolvers<string>();
  const receive = (message: Uint8Array): void => {
    const { ID, TTL } = decodeMessage(api.LeaseKeepAliveResponse, message);
    answers.push(`${ID}: ${TTL}`);
  };
  const call = fixture.client.duplex(pathOf("LeaseKeepAlive"), receive, {
    metadata: { token: owner! },
    end: (_, text) => ended.resolve(text),
  });
  // An unknown lease is not answered at once, so the other renewals queue up after it.
  for (const ID of [51n, 50n, 52n, FOREIGN_LEASE, 50n]) {
    call.send(encodeMessage(api.LeaseKeepAliveRequest, { ID }));
  }
  assert.equal(await ended.promise, `etcdserver: ${DENIED}`);
  await until(() => answers.length >= 3);
  assert.deepEqual(answers, ["51: 0", "50: 500", "52: 0"]);
});

test("a lease does not show the names of foreign keys (CVE-2023-32082)", async () => {
  const ask = (keys: boolean) => fixture.ask(owner, "LeaseTimeToLive", { ID: FOREIGN_LEASE, keys });
  assert.deepEqual([await ask(false), await ask(true)], [OK, DENIED]);
});

test("the permission for one key does not open the keys after it (CVE-2026-73499)", async () => {
  const key = bytes("public");
  const fromKey = { key, rangeEnd: bytes("\0") };
  assert.equal(await fixture.ask(owner, "Watch/Watch", { createRequest: { key } }), OK);
  assert.equal(await fixture.ask(owner, "Watch/Watch", { createRequest: fromKey }), DENIED);
  assert.equal(await fixture.ask(owner, "Range", fromKey), DENIED);
});

test("a user without a password cannot log in, and the log says why (GHSA-vjg6)", async () => {
  await fixture.asRoot("UserAdd", { name: "machine", options: { noPassword: true } });
  assert.match(
    await fixture.ask(undefined, "Authenticate", { name: "machine" }),
    /no password user/,
  );
  await until(() => /was requested","user":"machine".*no password user/.test(fixture.member.log()));
});

test("no file, log line or page holds a password (GHSA-528j, CVE-2021-28235)", async (t) => {
  const log = join(freshDir(), "log");
  const loud = await Fixture.start(
    ["--warning-apply-duration=1ns", `--log-outputs=${log}`],
    "debug",
  );
  t.after(() => loud.stop());
  const page = async (path: string) =>
    (await fetch(`http://${loud.member.endpoint}${path}`)).text();
  const heap = page("/debug/pprof/heap?seconds=0.5");
  const password = passwordOf("anybody");
  await loud.asRoot("UserAdd", { name: "n", password, options: { noPassword: true } });
  await loud.asRoot("UserChangePassword", { name: "guest", password });
  await loud.ask(undefined, "UserAdd", { name: "refused", password });
  assert.equal(await loud.logIn("root", password), undefined);
  const token = (await loud.logIn("guest", password))!;
  const pages = await Promise.all([heap, page("/metrics"), page("/debug/vars")]);
  await loud.stop();
  const told = pages.join() + readFileSync(log, "utf8");
  assert.match(told, /changed a password of a user/);
  for (const text of [passwordOf(""), token.slice(0, 16)]) assert.ok(!told.includes(text), text);
  const files = globSync(`${loud.member.dir}/**`).filter((path) => statSync(path).isFile());
  assert.ok(files.some((file) => readFileSync(file).includes("$2a$04$")));
  for (const file of files) assert.ok(!readFileSync(file).includes(passwordOf("")), file);
});

test("a call that was opened by root is refused once its user is root no more", async () => {
  await fixture.asRoot("UserGrantRole", { user: "guest", role: "root" });
  const token = await fixture.logIn("guest");
  const opened = ["Snapshot", "Hash"].map((method) => fixture.begin(token, method));
  await fixture.asRoot("UserRevokeRole", { name: "guest", role: "root" });
  for (const send of opened) assert.equal(await send({}), DENIED);
});

test("a new password ends the tokens of its user, and a token cannot be guessed", async () => {
  const token = await fixture.logIn("guest");
  assert.equal(await fixture.ask(token, "Status", {}), OK);
  await fixture.asRoot("UserChangePassword", { name: "guest", password: "new" });
  assert.equal(await fixture.logIn("guest"), undefined);
  for (const bad of [token, owner!.slice(16), `${owner}99999`, ""]) {
    assert.equal(await fixture.ask(bad, "Status", {}), BAD_TOKEN);
  }
});

test("odd names neither pass for root nor stop the member", async () => {
  const name = "\ufeffroot";
  await fixture.asRoot("UserAdd", { name, password: passwordOf(name) });
  assert.equal(await fixture.ask(await fixture.logIn(name), "Put", { key: secret }), DENIED);
  for (const method of ["UserAdd", "RoleAdd"]) {
    const outcome = await fixture.ask(await fixture.logIn("root"), method, {
      name: "n".repeat(40_000),
    });
    assert.match(outcome, /exceeds 32768 bytes/);
  }
});

test("a lease with keys expires while authentication is on", async () => {
  await fixture.asRoot("LeaseGrant", { ID: 8n, TTL: 2 });
  await fixture.asRoot("Put", { key: own, lease: 8n });
  const touch = { key: own, ignoreLease: true };
  await until(async () => (await fixture.ask(owner, "Put", touch)) === "key not found");
});

test("a watch over a WebSocket needs the same permissions", async () => {
  const watch = async (key: string, protocols: string[]): Promise<string> => {
    const socket = new WebSocket(`ws://${fixture.member.endpoint}/v3/watch`, protocols);
    await once(socket, "open");
    socket.send(JSON.stringify({ create_request: { key: btoa(key) } }));
    const [{ data }] = await once(socket, "message");
    socket.close();
    return JSON.parse(data).result.cancel_reason ?? OK;
  };
  assert.equal(await watch("own", ["Bearer", owner!]), OK);
  assert.match(await watch("secret", ["Bearer", owner!]), /permission denied/);
  assert.match(await watch("own", []), /user name is empty/);
});

test("the port for members promotes a learner only with root's token", async () => {
  const url = `http://127.0.0.1:${fixture.member.ports.peer}/members/promote/1`;
  const ask = async (authorization = "") =>
    (await fetch(url, { method: "POST", headers: { authorization } })).status;
  const root = await fixture.logIn("root");
  assert.deepEqual([await ask(), await ask(owner), await ask(root)], [500, 500, 404]);
});

test("a new key for JWTs ends the old tokens, and a broken file changes nothing", async (t) => {
  const stem = join(freshDir(), "jwt");
  const { privateKeyFile } = writeJwtKeys(stem, "EdDSA");
  const signing = await Fixture.start([
    `--auth-token=jwt,sign-method=EdDSA,priv-key=${privateKeyFile}`,
  ]);
  t.after(() => signing.stop());
  const token = await signing.logIn("root");
  writeFileSync(privateKeyFile, "-----BEGIN PRIV");
  await until(async () => {
    assert.equal(await signing.ask(token, "Status", {}), OK);
    return signing.member.log().includes("failed to reload");
  });
  writeJwtKeys(stem, "EdDSA");
  await until(async () => (await signing.ask(token, "Status", {})) === BAD_TOKEN);
  await signing.asRoot("Status", {});
});

test("a stranger's refused write of a megabyte leaves a short line in the log", async () => {
  assert.match(await fixture.ask(undefined, "Put", { key: new Uint8Array(1e6) }), /name is empty/);
  await until(() => /"request":"size:1000\d+".*user name is empty/.test(fixture.member.log()));
});
