import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES } from "../../common/base/index.ts";
import { encodeMessage, V2Request } from "../../wire/proto/index.ts";
import type { Members } from "../cluster/index.ts";
import { member } from "../cluster/testkit.ts";
import { Bench, entryData } from "./testkit.ts";
import { Unsupported } from "./unsupported.ts";

const v2Put = (path: string, value: string): Uint8Array =>
  encodeMessage(V2Request, { method: "PUT", path, value });
const attributes = { name: "n", clientUrls: ["http://c"] };

function fixture(): Bench {
  const bench = new Bench();
  bench.state.members.add(member(0x1an));
  return bench;
}

function contentOf(members: Members): object {
  return { version: members.version, downgrade: members.downgrade, list: members.list() };
}

for (const [what, request, changed] of [
  ["a version", { clusterVersionSet: { ver: "3.6.0" } }, { version: "3.6.0" }],
  ["a version from etcd 3.5", v2Put("/0/version", "3.5.0"), { version: "3.5.0" }],
  [
    "a name",
    { clusterMemberAttrSet: { memberID: 0x1an, memberAttributes: attributes } },
    { list: [member(0x1an, attributes)] },
  ],
  [
    "a name from etcd 3.5",
    v2Put("/0/members/1a/attributes", '{"name":"n","clientURLs":["http://c"]}'),
    { list: [member(0x1an, attributes)] },
  ],
  [
    "a downgrade",
    { downgradeInfoSet: { enabled: true, ver: "3.6.0" } },
    { downgrade: { enabled: true, target: "3.6.0" } },
  ],
] as const) {
  test(`${what} is stored, and in a replay is set only in memory`, () => {
    const data = request instanceof Uint8Array ? request : entryData(request);
    const [fresh, replaying] = [fixture(), fixture()];
    const before = contentOf(fresh.state.members);
    replaying.applyData(EMPTY_BYTES);
    replaying.restart();
    for (const bench of [fresh, replaying]) {
      bench.applyData(data);
      assert.deepEqual(contentOf(bench.state.members), { ...before, ...changed });
      assert.equal(bench.state.wantsSnapshot, false);
    }
    assert.deepEqual(contentOf(fresh.restart().members), { ...before, ...changed });
    assert.deepEqual(contentOf(replaying.restart().members), before);
  });
}

test("a lower version asks for a snapshot, and one above this server's is not applied", () => {
  const bench = new Bench();
  const wantsSnapshotAfter = (ver: string): boolean => {
    bench.setUp({ clusterVersionSet: { ver } });
    return bench.state.wantsSnapshot;
  };
  assert.deepEqual(["3.6.0", "3.7.0", "3.7.0", "3.6.0"].map(wantsSnapshotAfter), [
    false,
    false,
    false,
    true,
  ]);
  assert.throws(() => wantsSnapshotAfter("3.8.0"), Unsupported);
});
