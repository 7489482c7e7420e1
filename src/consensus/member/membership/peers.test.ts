import assert from "node:assert/strict";
import { test } from "node:test";
import { Peers } from "./peers.ts";

test("the links follow the list of members, without the member itself", () => {
  const links = new Set<bigint>();
  let ids: bigint[] = [];
  const peers = new Peers({
    memberId: 1n,
    state: { members: { list: () => ids.map((id) => ({ id })) } },
    network: {
      setPeer: (id: bigint) => links.add(id),
      removePeer: (id: bigint) => links.delete(id),
    },
  } as unknown as ConstructorParameters<typeof Peers>[0]);
  for (ids of [[1n, 2n, 3n], [1n, 3n, 4n], [1n]]) {
    peers.follow();
    assert.deepEqual([...links], ids.slice(1));
  }
});
