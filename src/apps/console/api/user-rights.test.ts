import assert from "node:assert/strict";
import { test } from "node:test";
import { EVERYTHING, KeyRanges } from "../../../state/auth/index.ts";
import { permissionIn, permissionJson, rangeIn } from "./permission-json.ts";
import type { ApiRequest } from "./request.ts";
import { UserRights } from "./user-rights.ts";
import { readableKeys } from "./users.ts";
import type { PermissionJson } from "./users-types.ts";

const range = (key: string, end: string) => ({ kind: "range", key, end: { key: end } }) as const;
const grant = (access: string, keys: object) => permissionIn({ access, keys });

test("a permission comes back as it was granted, so that it can be revoked", () => {
  const all: PermissionJson["keys"][] = [
    { kind: "all" },
    { kind: "key", key: "a" },
    { kind: "prefix", key: "a/" },
    { kind: "prefix", keyBase64: "Yf8=" },
    { kind: "from", key: "m" },
    range("a", "c"),
  ];
  for (const keys of all) {
    assert.deepEqual(permissionJson(grant("write", keys)), { keys, access: "write" });
  }
});

test("a permission with an empty key, as older etcd has stored it, can be revoked", () => {
  for (const end of ["\0", "m", ""]) {
    const stored = { key: new Uint8Array(), rangeEnd: new TextEncoder().encode(end) };
    const { key, rangeEnd } = rangeIn(permissionJson({ permType: 0, ...stored }).keys);
    assert.deepEqual([key.length, Buffer.from(rangeEnd).toString()], [0, end]);
  }
});

test("an empty prefix is not taken for all keys, and a range must hold a key", () => {
  assert.throws(() => grant("read", { kind: "prefix", key: "" }), /must not be empty/);
  assert.throws(() => grant("read", { kind: "from", key: "" }), /must not be empty/);
  assert.throws(() => grant("read", range("a", "")), /must not be empty/);
  assert.throws(() => grant("read", range("b", "a")), /must come after/);
  assert.throws(() => grant("all", { kind: "all" }), /access must be/);
});

test("a right names the roles that give it, and ranges that touch add up", () => {
  const rights = new UserRights(
    new Map([
      ["left", [grant("readwrite", range("a", "c"))]],
      ["right", [grant("read", range("c", "e")), grant("read", range("a", "c"))]],
      ["far", [grant("write", range("c", "d"))]],
    ]),
  );
  const check = (key: string, end: string) => rights.check(grant("read", range(key, end)));
  assert.equal(rights.ranges().length, 3);
  assert.deepEqual(check("a", "c").read, { isAllowed: true, roles: ["left", "right"] });
  assert.deepEqual(check("a", "d").write, { isAllowed: true, roles: [] });
  assert.deepEqual(check("a", "e").write, { isAllowed: false, roles: [], isPartly: true });
  assert.deepEqual(check("0", "b").write, { isAllowed: false, roles: [], isPartly: true });
  assert.deepEqual(check("0", "a").write, { isAllowed: false, roles: [] });
  assert.deepEqual(check("d", "z").write, { isAllowed: false, roles: [] });
  assert.equal(rights.isRoot, false);
  assert.equal(new UserRights(new Map([["root", [EVERYTHING]]])).isRoot, true);
});

test("the search for readable keys looks at each permission a few times", async (t) => {
  const perm = Array.from({ length: 300 }, (_, at) =>
    grant("write", { kind: "key", key: `${at}` }),
  );
  perm.push(grant("read", { kind: "prefix", key: "z/" }));
  const client = { call: async () => ({ roles: ["writer"], perm }) };
  const request = { client, principal: { name: "carol" } } as unknown as ApiRequest;
  const { mock } = t.mock.method(KeyRanges.prototype, "covers");
  assert.deepEqual(await readableKeys(request), { ranges: [{ key: "z/", isPrefix: true }] });
  assert.ok(mock.callCount() < 10 * perm.length, `${mock.callCount()} look-ups`);
});
