/** etcd logs requests that quord would refuse from a client. quord must apply them all the same. */
import assert from "node:assert/strict";
import { nestedTxn } from "../../../src/wire/proto/testkit.ts";
import { Auth, KV } from "../../lib/api.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { equalHashes } from "../../lib/cluster/verdict.ts";
import { pathOf } from "../../lib/grpc.ts";

export async function oddEntries(): Promise<void> {
  for (const program of ["etcd", "etcd-3.6", "etcd-3.5"] as const) {
    const flags = ["--max-txn-ops=100000", "--bcrypt-cost=4"];
    const cluster = await Cluster.start({ programs: [program, "quord"], flags });
    const [theirs, ours] = cluster.nodes as [ClusterNode, ClusterNode];
    // etcd 3.7 decodes 10,000 messages within each other, two for each txn.
    const { text } = await theirs.client.unary(pathOf(KV.method.txn), nestedTxn(4_990));
    assert.equal(text, "");
    if (program !== "etcd") await strayNames(theirs);
    await equalHashes(cluster);
    await ours.kill();
    ours.start("quord");
    await ours.serving();
    const [expected, found] = await Promise.all(
      cluster.nodes.map(({ client }) => client.call(Auth.method.authStatus, {})),
    );
    assert.equal(found!.authRevision, expected!.authRevision);
    await cluster.stop();
    say(`quord applies the odd entries of ${program}`);
  }
}

/** Users and roles whose names are single bytes that are not UTF-8. */
async function strayNames({ client }: ClusterNode): Promise<void> {
  const { roleAdd, userAdd, userGrantRole, roleDelete, userDelete } = Auth.method;
  const calls = [
    [roleAdd, 0xfe],
    [roleAdd, 0xff],
    [userAdd, 0xfe],
    [userAdd, 0xff],
    [userGrantRole, 0xfe, 0xfe],
    [userGrantRole, 0xfe, 0xff],
    [roleDelete, 0xfe],
    [userDelete, 0xff],
  ] as const;
  for (const [method, ...names] of calls) {
    const request = Uint8Array.from(names.flatMap((byte, i) => [0x0a + 8 * i, 1, byte]));
    assert.equal((await client.unary(pathOf(method), request)).text, "");
  }
}
