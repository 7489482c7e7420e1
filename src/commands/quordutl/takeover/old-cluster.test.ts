import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { PassThrough } from "node:stream";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { type ClusterMember, membersToJson } from "../../../state/cluster/index.ts";
import { reportToJson } from "../../../state/member-list/index.ts";
import { freePort } from "../../../../test/lib/processes.ts";
import { Utl } from "../utl.ts";
import { checkOldCluster, checkRunningMember } from "./old-cluster.ts";

const NO_TLS = { certs: "", "peer-cert-file": "", "peer-key-file": "", "peer-trusted-ca-file": "" };

/**
 * A member is described by words, and the first one takes over. It is a voter that runs, unless it
 * is a `learner`, `down`, `empty`, of a `foreign` cluster, or fails the `handshake`. The first
 * member has never heard of a `new` one. Its log ends with entry 5 of term 2, at revision 3, and so
 * do the others, except for those of `LOG_ENDS` and an `etcd`, which shows only its revision.
 * A `running` one is the first member in a dry run by its URL.
 */
const CASES: readonly (readonly [claim: string, members: string, says: RegExp])[] = [
  ["a lost site", "down learner, down, down, down", /^(.* is not reached: .*\n){3}$/],
  ["a quorum", "down learner, up, up, down", /Error: the old cluster still has a quorum/],
  ["a minority", "down learner, up, down, down, up learner", /Warning: an old member still runs/],
  ["failed handshakes", "down learner, handshake, up, down", /Error: .* may still have a quorum/],
  ["processes without the data", "down learner, empty, foreign, down", /^("http.*\n){3}$/],
  ["voters that joined later", "down learner, up, down, down, new, new", /Error: .* still has a/],
  ["a voter that is left alone", "down, down, down", /^(.* is not reached: .*\n){2}$/],
  ["the only voter", "down", /^$/],
  ["a voter that completes a quorum", "down, up, down", /Error: .* a quorum with this member/],
  ["a member that stands by", "up learner, down", /Error: this member still answers/],
  ["a member that stands by behind TLS", "handshake, down, down", /Error: this member still/],
  ["a member whose process reports no data", "empty, down, down", /Error: this member still/],
  [
    "a longer log",
    "down, longer, down, down, down",
    /entry 6 of term 2.*Error: another member has/s,
  ],
  ["a later term", "down, later, down, down, down", /Error: another member has later writes/],
  ["a longer log of an earlier term", "down, earlier, down, down, down", /Warning/],
  ["a replica with later writes", "down, longer learner, down, down", /Error: another member has/],
  ["etcd with later writes", "down, etcd 4, down, down, down", /Error: another member has/],
  ["etcd without later writes", "down, etcd 3, down, down, down", /Warning/],
  ["a member that hides its log", "down, mute, down, down, down", /Error: another member may/],
  ["one failed handshake", "down, handshake, down, down, down", /Error: another member may/],
  ["a running member with the latest log", "running, up, down, down, down", /^("http.*\n){4}$/],
  ["a running member that lags", "running, longer, down, down, down", /Error: .* has later.*hooks/],
  ["a running member in a quorum", "running, up, down", /Error: .* still has a quorum.*hooks/],
  ["a running etcd that lags", "etcd 3 running, etcd 4, down, down", /Error: another member has/],
  ["a running etcd that leads", "etcd 4 running, etcd 3, down, down", /^("http.*\n){3}$/],
  [
    "a running member beside etcd",
    "running, etcd 3, down, down",
    /Error: .* may have later.*hooks/,
  ],
  ["a member that should run", "down running, down, down", /Error: .* cannot be compared.*hooks/],
  ["a running process without data", "empty running, up, down", /compared.* no usable data/],
];

const OWN = { clusterId: 1n, end: { term: 2, index: 5 }, revision: 3 };
const LOG_ENDS: Readonly<Record<string, object>> = {
  longer: { term: 2, index: 6 },
  later: { term: 3, index: 4 },
  earlier: { term: 1, index: 9 },
  mute: {},
};

for (const [claim, description, says] of CASES) {
  test(`a takeover recognizes ${claim}`, async (t) => {
    const members: ClusterMember[] = [];
    for (const name of description.split(", ")) {
      const port = await freePort();
      const url = `${name === "handshake" ? "https" : "http"}://127.0.0.1:${port}`;
      const id = BigInt(port);
      members.push({
        id,
        name,
        peerUrls: [url],
        clientUrls: [],
        isLearner: name.endsWith("learner"),
      });
      if (name.startsWith("down")) continue;
      const [kind = "", revision] = name.split(" ");
      const empty = {
        state: "empty",
        id,
        name: kind,
        founders: [],
        list: [{ name: kind, url }],
        processId: id,
      } as const;
      const server = createServer(async (request, response) => {
        response.setHeader("X-Etcd-Cluster-Id", name === "foreign" ? "2" : "1");
        if (kind === "empty") response.end(reportToJson(empty));
        else if (request.url === "/members") response.end(membersToJson(members));
        else if (request.url === "/quord/log-end" && kind !== "etcd")
          response.end(JSON.stringify(LOG_ENDS[kind] ?? OWN.end));
        else if (request.url !== "/members/hashkv") response.writeHead(404).end();
        else if (JSON.parse(await text(request)).revision <= Number(revision))
          response.end(JSON.stringify({ header: { revision: Number(revision) } }));
        else response.writeHead(400).end("mvcc: required revision is a future revision");
      });
      t.after(() => server.close());
      await once(server.listen(port, "127.0.0.1"), "listening");
    }
    const out = new PassThrough();
    const utl = new Utl(
      { timeout: 0, "write-out": "simple" },
      { stdin: out, stdout: out, stderr: out },
    );
    const memberLists = [members.filter(({ name }) => name !== "new")];
    const self = members[0]!;
    const check = self.name.endsWith("running")
      ? checkRunningMember(utl, self.peerUrls[0]!, NO_TLS)
      : checkOldCluster(utl, { ...OWN, self, memberLists }, NO_TLS);
    await check.catch(({ message }: Error) => out.write(`Error: ${message}`));
    assert.match(String(out.read(out.readableLength) ?? ""), says);
  });
}
