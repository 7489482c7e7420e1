/** Every method, tried by every kind of caller (CVE-2026-33413). */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { decodeJwt, type JWTPayload, SignJWT } from "jose";
import { METHODS } from "../../../src/server/api/index.ts";
import { freshDir } from "../../lib/processes.ts";
import { BAD_TOKEN, bytes, DENIED, OK, passwordOf, pathOf, Fixture } from "./fixture.ts";

const EMPTY = "user name is empty";
const OLD = "revision of auth store is old";

/** Answers to: nobody, a forged or expired token, the owner's old token, the guest, the owner. */
const OPEN = [OK, OK, OK, OK, OK];
const TOKEN = [OK, BAD_TOKEN, OK, OK, OK];
const USER = [EMPTY, BAD_TOKEN, OK, OK, OK];
const SELF = [EMPTY, BAD_TOKEN, OK, DENIED, OK];
const KEYS = [EMPTY, BAD_TOKEN, OLD, DENIED, OK];
const ROOT = [EMPTY, BAD_TOKEN, DENIED, DENIED, DENIED];
/** The stream ends without a message and without an error. */
const SILENT = ["", "", "", "", OK];

const key = bytes("own/1");
const name = bytes("own");
const leader = { name, key, rev: 2, lease: 1n };
const NO_MEMBER = "member not found";

/** In this order each request finds what it needs. `served`: the answer of an allowed request. */
const TABLE: Record<string, [answers: string[], request: object, served?: string]> = {
  LeaseGrant: [USER, { TTL: 1000 }],
  Put: [KEYS, { key, lease: 1n }],
  Range: [KEYS, { key }],
  RangeStream: [KEYS, { key }],
  Changes: [KEYS, { key }],
  RevisionAt: [USER, { timeMs: 2 ** 48 }],
  "History/Times": [USER, { revisions: [2] }],
  Txn: [KEYS, { compare: [{ key }] }],
  Rollback: [KEYS, { key, toRevision: 1, dryRun: true }],
  "Watch/Watch": [KEYS, { createRequest: { key } }],
  Lock: [KEYS, { name, lease: 1n }],
  Campaign: [KEYS, { name, lease: 1n }],
  Proclaim: [KEYS, { leader }],
  Leader: [KEYS, { name }],
  Observe: [SILENT, { name }],
  LeaseKeepAlive: [KEYS, { ID: 1n }],
  LeaseTimeToLive: [KEYS, { ID: 1n, keys: true }],
  LeaseLeases: [KEYS, {}],
  LeaseRevoke: [KEYS, { ID: 1n }],
  Resign: [KEYS, { leader }],
  Unlock: [KEYS, { key }],
  DeleteRange: [KEYS, { key }],
  Compact: [ROOT, { revision: 2 }],
  MemberList: [USER, {}],
  MemberAdd: [ROOT, { peerURLs: [] }, "given member URLs are invalid"],
  MemberRemove: [ROOT, { ID: 1n }, NO_MEMBER],
  MemberUpdate: [ROOT, { ID: 1n }, NO_MEMBER],
  MemberPromote: [ROOT, { ID: 1n }, NO_MEMBER],
  Status: [USER, {}],
  Alarm: [ROOT, { action: 2, alarm: 1 }],
  Hash: [ROOT, {}],
  HashKV: [ROOT, {}],
  Snapshot: [ROOT, {}],
  Defragment: [ROOT, {}],
  MoveLeader: [ROOT, { targetID: 1n }, "bad leader transferee"],
  Downgrade: [ROOT, { version: "x" }, "wrong downgrade target version format"],
  Entries: [ROOT, {}],
  Activity: [ROOT, { durationMs: 1 }],
  RevisionAges: [USER, {}],
  Peers: [USER, {}],
  Holders: [USER, {}],
  Usage: [KEYS, { prefix: bytes("own/") }],
  "Policies/List": [[EMPTY, BAD_TOKEN, OLD, OK, OK], {}],
  "Policies/Check": [KEYS, { key }],
  "Policies/Preview": [KEYS, { txn: { success: [{ requestPut: { key } }] } }],
  "Policies/Try": [
    [EMPTY, BAD_TOKEN, OLD, DENIED, DENIED],
    { name: "p", policy: bytes('{"version":1,"prefix":"own/"}') },
  ],
  "Health/Check": [OPEN, {}],
  "Health/List": [OPEN, {}],
  "Health/Watch": [OPEN, {}],
  "v1.ServerReflection/ServerReflectionInfo": [OPEN, { listServices: "" }],
  "v1alpha.ServerReflection/ServerReflectionInfo": [OPEN, { listServices: "" }],
  Authenticate: [OPEN, { name: "guest", password: passwordOf("guest") }],
  AuthStatus: [TOKEN, {}],
  UserGet: [SELF, { name: "owner" }],
  RoleGet: [SELF, { role: "owner" }],
  UserList: [ROOT, {}],
  RoleList: [ROOT, {}],
  UserAdd: [ROOT, { name: "u" }],
  RoleAdd: [ROOT, { name: "r" }],
  UserChangePassword: [ROOT, { name: "u", password: "p" }],
  UserGrantRole: [ROOT, { user: "u", role: "r" }],
  RoleGrantPermission: [ROOT, { name: "r", perm: { key } }],
  RoleRevokePermission: [ROOT, { role: "r", key }],
  UserRevokeRole: [ROOT, { name: "u", role: "r" }],
  RoleDelete: [ROOT, { role: "r" }],
  UserDelete: [ROOT, { name: "u" }],
  AuthEnable: [ROOT, {}],
  AuthDisable: [ROOT, {}],
};

const SECRET = "the secret";
const secretFile = join(freshDir(), "secret");
writeFileSync(secretFile, SECRET);
const fixture = await Fixture.start([`--auth-token=jwt,sign-method=HS256,priv-key=${secretFile}`]);
await fixture.asRoot("LeaseGrant", { ID: 1n, TTL: 1000 });
after(() => fixture.stop());

const sign = (claims: JWTPayload, secret = SECRET): Promise<string> =>
  new SignJWT(claims).setProtectedHeader({ alg: "HS256" }).sign(bytes(secret));

test("the table has every method of the API", () => {
  assert.deepEqual(Object.keys(TABLE).map(pathOf).sort(), [...METHODS.keys()].sort());
});

for (const [method, [answers, request, served = OK]] of Object.entries(TABLE)) {
  test(`${method} serves only the callers that may use it`, async () => {
    const root = await fixture.logIn("root");
    const claims = decodeJwt<{ revision: number }>(root!);
    const tries = [
      ["nobody", undefined, answers[0]],
      ["a forged token", await sign(claims, "a guess"), answers[1]],
      ["an expired token", await sign({ ...claims, exp: 1 }), answers[1]],
      [
        "an old token",
        await sign({ username: "owner", revision: claims.revision - 1 }),
        answers[2],
      ],
      ["the guest", await fixture.logIn("guest"), answers[3]],
      ["the owner", await fixture.logIn("owner"), answers[4]],
      ...(answers === ROOT ? [["root", root, OK]] : []),
    ];
    for (const [caller, token, answer] of tries) {
      const outcome = await fixture.ask(token, method, request);
      assert.equal(`${caller}: ${outcome}`, `${caller}: ${answer === OK ? served : answer}`);
    }
  });
}
