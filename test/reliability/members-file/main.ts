/**
 * Real processes follow a members file through lost disks, damage, clones and new addresses.
 *
 *   npm run suite -- members-file [--only REGEXP]
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { parseArgs } from "node:util";
import { Cluster, Maintenance } from "../../lib/api.ts";
import { freePort, freePortPair } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { sleep } from "../../../src/common/timers/index.ts";
import { KEYS, listen, listing } from "../../../src/storage/object-store/testkit.ts";
import { Fixture } from "../../../src/server/serve/listed-testkit.ts";

const { only } = parseArgs({ options: { only: { type: "string", default: "" } } }).values;

let chosen = 0;

function scenario(claim: string, script: (t: TestContext) => Promise<void>): void {
  if (!new RegExp(only).test(claim)) return;
  chosen++;
  test(claim, script);
}

scenario(
  "a replica and a person's learner stay through a repair, and the file promotes",
  async (t) => {
    const cluster = await Fixture.of(t, "abcrx");
    cluster.roles = { c: "follower", r: "replica" };
    cluster.list("abcr");
    await cluster.start("abc");
    await cluster.notified("abc");
    await cluster.start("r");
    await cluster.notified("r");
    await eventually(async () => {
      const { err } = await runCtl([
        `--endpoints=${cluster.process("a").endpoint}`,
        "member",
        "replace",
        "--dry-run",
        "r",
      ]);
      assert.match(err, /is a replica/);
    });

    const own = cluster.peerUrl("x");
    const url = own.replace(/\d+$/, (port) => `${Number(port) - 1}`);
    await eventually(() =>
      cluster.call("a", async (client) => {
        const { members } = await client.call(Cluster.method.memberList, {});
        if (members.length < 5)
          await client.call(Cluster.method.memberAdd, { peerURLs: [own], isLearner: true });
      }),
    );
    for (const name of "abc") await cluster.voters("??abc", name);
    await cluster.start(
      "x",
      "--members-file=",
      `--initial-cluster=${[..."abcrx"].map((name) => `${name}=${cluster.peerUrl(name)}`).join()}`,
      "--initial-cluster-state=existing",
      `--initial-advertise-peer-urls=${own}`,
      `--listen-peer-urls=${own}`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
    );
    await cluster.notified("x");
    const before = await cluster.voters("??abc", "a");

    await cluster.kill("r");
    await cluster.wipe("b");
    await cluster.start("b");
    const after = await cluster.voters("??abc", "b");
    assert.deepEqual(after, { ...before, b: after["b"] });

    cluster.roles = {};
    cluster.list("abcr");
    await cluster.start("r");
    assert.deepEqual(await cluster.voters("?abcr", "r"), after);
  },
);

scenario(
  "a cluster adopts the file, grows, loses its leader's line, and takes it back",
  async (t) => {
    const cluster = await Fixture.of(t, "abc");
    const own = cluster.peerUrl("a");
    const client = own.replace(/\d+$/, (port) => `${Number(port) - 1}`);
    await cluster.start(
      "a",
      "--members-file=",
      `--initial-advertise-peer-urls=${own}`,
      `--listen-peer-urls=${own}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
    );
    const { a: first } = await cluster.voters("a");
    await cluster.put("a");
    await cluster.start("bc");
    await cluster.waits("b", "founders", /a does not answer \(it runs without --members-file\)/);
    await cluster.kill("a");
    await cluster.start("a");
    assert.equal((await cluster.voters("abc"))["a"], first);

    cluster.list("bc");
    await cluster.voters("bc");
    await cluster.waits("a", "not-listed", /a was removed/);
    assert.equal((await cluster.page("a", "/livez"))?.status, 200);

    // After a restart the process has to learn from its own files that it was removed.
    await cluster.kill("a");
    await cluster.start("a");
    cluster.list("abc");
    assert.notEqual((await cluster.voters("abc", "b"))["a"], first);
    await cluster.hasKey("a");
    const folders = readdirSync(join(cluster.root, "a")).sort();
    assert.deepEqual(folders, ["member", `member.removed-${first!.toString(16)}`]);
  },
);

scenario("a backup or an expected cluster keeps an empty member from founding", async (t) => {
  const cluster = await Fixture.of(t, "a");
  await cluster.start("a", "--expected-cluster-id=7e2a");
  await cluster.waits("a", "cluster-existed", /expected cluster 7e2a/);
  await cluster.kill("a");

  await cluster.start("a", "--initial-cluster-state=existing");
  await cluster.waits("a", "cluster-existed", /--initial-cluster-state=existing/);
  await cluster.kill("a");

  const backups = join(cluster.root, "backups");
  await cluster.start("a", `--backup-destination=${backups}`);
  await cluster.waits("a", "backup-unreadable", /no such file/);
  mkdirSync(join(cluster.root, "staged/quord-v1"), { recursive: true });
  writeFileSync(join(cluster.root, "staged/quord-v1/object"), "");
  renameSync(join(cluster.root, "staged"), backups);
  await cluster.waits("a", "cluster-existed", /has a backup/);
  rmSync(join(backups, "quord-v1/object"));
  await cluster.voters("a");

  writeFileSync(join(cluster.root, "members"), "a\n");
  await cluster.waits("a", "bad-file", /line 1: "a" does not have the form NAME=PEER_URL/);
  await cluster.put("a");

  cluster.list("a");
  await cluster.kill("a");
  await cluster.start("a", "--expected-cluster-id=7e2a");
  assert.equal((await cluster.process("a").exited).code, 1);
  assert.match(cluster.process("a").log(), /but --expected-cluster-id is 7e2a/);
});

scenario("a member that has lost only its log does not come back under its id", async (t) => {
  const cluster = await Fixture.of(t, "a");
  await cluster.start("a");
  const before = await cluster.voters("a");
  await cluster.process("a").stop();
  const wal = join(cluster.root, "a/member/wal");
  for (const file of readdirSync(wal)) if (file.endsWith(".wal")) rmSync(join(wal, file));

  // The page file may be the last copy of the data, so the process must not say that it is empty.
  const claim = readFileSync(join(wal, "member-claim"), "utf8");
  await cluster.start("a");
  await cluster.waits("a", "no-quorum", /a has damaged data/);
  await cluster.process("a").stop();
  assert.match(cluster.process("a").log(), /is ahead of the log/);
  assert.equal(readFileSync(join(wal, "member-claim"), "utf8"), claim);

  rmSync(join(cluster.root, "a/member/snap/db"));
  await cluster.start("a");
  assert.notEqual((await cluster.voters("a"))["a"], before["a"]);
});

scenario(
  "a member does not take itself for removed when a stranger refuses its messages",
  async (t) => {
    const cluster = await Fixture.of(t, "ab");
    await cluster.start("ab");
    await cluster.voters("ab");
    await cluster.kill("b");
    let posts = 0;
    const stranger = createServer(({ method }, response) => {
      if (method === "POST") posts++;
      response.writeHead(403, { Connection: "close" }).end();
    });
    await once(stranger.listen(cluster.process("b").ports.peer, "127.0.0.1"), "listening");
    t.after(() => stranger.close());
    await cluster.until(() => posts > 0);
    await cluster.waits("a", "no-quorum", /b does not answer .*403/);
    await cluster.waits("a", "no-quorum", /a has data/);
  },
);

scenario(
  "a process that gets its line while it waits serves clients at that line's URL",
  async (t) => {
    const cluster = await Fixture.of(t, "ab");
    cluster.list("a");
    await cluster.start("b", `--listen-peer-urls=${cluster.peerUrl("b")}`);
    await cluster.until(() => cluster.process("b").log().includes("has no line for b"));
    cluster.list("b");
    await cluster.voters("b");
  },
);

scenario("a process that waits because of a backup in S3 keeps to one connection", async (t) => {
  const cluster = await Fixture.of(t, "a");
  const askers: (number | undefined)[] = [];
  const s3 = createServer({ keepAliveTimeout: 0 }, ({ socket }, response) => {
    askers.push(socket.remotePort);
    listing({ "quord-v1/object": 1 })(response, Buffer.alloc(0));
  });
  const endpoint = `http://127.0.0.1:${await listen(t, s3)}`;
  Object.assign(cluster.env, KEYS, { AWS_ENDPOINT_URL_S3: endpoint });
  await cluster.start("a", "--backup-destination=s3://b/p");
  await cluster.waits("a", "cluster-existed", /has a backup/);
  await cluster.until(() => askers.length >= 3);
  assert.equal(new Set(askers).size, 1);
});

scenario("a process does not join a cluster that is above its --max-cluster-version", async (t) => {
  const cluster = await Fixture.of(t, "ab");
  cluster.list("a");
  await cluster.start("a");
  await cluster.until(async () => {
    const text = await (await cluster.page("a", "/version"))?.text().catch(() => "");
    return /"etcdcluster":"3\.7/.test(text ?? "");
  });
  cluster.list("ab");
  await cluster.start("b", "--max-cluster-version=3.5");
  await cluster.until(() => !cluster.process("b").alive());
  assert.match(cluster.process("b").log(), /cannot lower a cluster/);
});

scenario(
  "a member that starts without a quorum says so on its client port, and needs no claim",
  async (t) => {
    const cluster = await Fixture.of(t, "ab");
    await cluster.start("ab");
    await cluster.voters("ab");
    await cluster.kill("ab");
    writeFileSync(join(cluster.root, "a/member/wal/member-claim"), "damaged");
    await cluster.start("a");
    await cluster.waits("a", "no-quorum", /a has data .*; b does not answer/);
    assert.equal((await cluster.page("a", "/livez"))?.status, 200);
    assert.equal((await cluster.page("a", "/readyz"))?.status, 503);
    const { out } = await runCtl([`--endpoints=${cluster.process("a").endpoint}`, "doctor"]);
    assert.match(`${out}`, /^CRITICAL +a waits for a quorum/);
    assert.doesNotMatch(`${out}`, /No member answers|has no data/);
    await cluster.start("b");
    await cluster.until(async () => (await cluster.page("a", "/readyz"))?.status === 200);
  },
);

scenario("every liveness probe passes from the wait until the member is ready", async (t) => {
  const cluster = await Fixture.of(t, "ab");
  const metrics = `http://127.0.0.1:${await freePort()}`;
  const statusOf = async (path: string): Promise<number> => {
    const response = await fetch(metrics + path);
    return response.text().then(() => response.status);
  };
  await cluster.start("a", `--listen-metrics-urls=${metrics}`);
  await cluster.until(async () => (await statusOf("/livez").catch(() => 0)) === 200);
  await cluster.start("b");
  let isReady = false;
  const ready = cluster.voters("ab").finally(() => (isReady = true));
  for (; !isReady; await sleep(5)) assert.equal(await statusOf("/livez"), 200);
  await ready;
  await cluster.until(async () => (await statusOf("/readyz")) === 200);
});

scenario("a member that has started without a client port asks for a restart", async (t) => {
  const cluster = await Fixture.of(t, "ab");
  cluster.list("a");
  await cluster.start("a");
  await cluster.voters("a");
  await cluster.kill("a");
  cluster.list("b");
  await cluster.start("a", `--listen-peer-urls=${cluster.peerUrl("a")}`);
  await cluster.until(() => cluster.process("a").log().includes("has no port for clients"));
  cluster.list("a");
  await cluster.until(() => cluster.process("a").log().includes('"reason":"no-client-port"'));
  await cluster.kill("a");
  await cluster.start("a");
  await cluster.voters("a");
});

scenario("a process says that it waits for a destination of backups that hangs", async (t) => {
  const cluster = await Fixture.of(t, "a");
  const asked = Promise.withResolvers<ServerResponse>();
  const s3 = createServer((_request, response) => asked.resolve(response));
  const endpoint = `http://127.0.0.1:${await listen(t, s3)}`;
  Object.assign(cluster.env, KEYS, { AWS_ENDPOINT_URL_S3: endpoint });
  await cluster.start("a", "--backup-destination=s3://b/p");
  await cluster.waits("a", "backup-unreadable", /has not answered yet/);
  listing({})(await asked.promise, Buffer.alloc(0));
  await cluster.voters("a");
});

scenario(
  "a damaged member joins anew without its alarm, and a second time needs a person",
  async (t) => {
    const cluster = await Fixture.of(t, "abc");
    const wal = join(cluster.root, "log");
    await cluster.start("ab");
    await cluster.start("c", `--wal-dir=${wal}`);
    const first = (await cluster.voters("abc"))["c"]!;
    await cluster.put("a");
    const corrupt = { action: 1, memberID: first, alarm: 2 } as const;
    await cluster.call("a", (client) => client.call(Maintenance.method.alarm, corrupt));
    await cluster.process("c").stop();

    await cluster.start("c", `--wal-dir=${wal}-mistyped`);
    assert.equal((await cluster.process("c").exited).code, 1);

    const segment = readdirSync(wal).find((file) => file.endsWith(".wal"))!;
    writeFileSync(join(wal, segment), "x".repeat(64), { flag: "r+" });
    await cluster.start("c", `--wal-dir=${wal}`);
    const second = (await cluster.voters("abc", "c"))["c"]!;
    assert.notEqual(second, first);
    await cluster.hasKey("c");
    assert.ok(existsSync(join(wal, "wal.damaged-unknown", segment)));
    const metrics = await (await cluster.page("c", "/metrics"))!.text();
    assert.match(metrics, /^quord_member_repairs_total 1$/m);

    rmSync(join(cluster.root, "c/member"), { recursive: true });
    await cluster.waits("c", "repair-blocked", /within a day/);
    const page = await (await cluster.page("c", "/readyz"))!.text();
    assert.match(page, /is damaged: .* move \S+member.damaged-unknown/);
    assert.equal((await cluster.voters("abc"))["c"], second);
    rmSync(join(cluster.root, "c/member.damaged-unknown"), { recursive: true });
    assert.notEqual((await cluster.voters("abc", "c"))["c"], second);
    await cluster.hasKey("c");
  },
);

scenario("a clone and a forced member stand by, and the majority keeps its ids", async (t) => {
  const cluster = await Fixture.of(t, "abcd");
  cluster.list("abc");
  await cluster.start("abc");
  const before = await cluster.voters("abc");
  await cluster.process("c").stop();
  cpSync(join(cluster.root, "c"), join(cluster.root, "d"), { recursive: true });
  cluster.list("abcd");
  await cluster.start("d");
  await cluster.waits("d", "id-in-use", /has the data of c/);
  await cluster.kill("d");
  cluster.list("abc");

  await cluster.start("c", "--force-new-cluster");
  await cluster.waits("c", "force-refused");
  assert.match(await (await cluster.page("c", "/readyz"))!.text(), /failed: --force-new-cluster/);
  const { out } = await runCtl([`--endpoints=${cluster.process("a").endpoint}`, "doctor"]);
  assert.match(`${out}`, /c waits for a restart without --force-new-cluster/);

  // The flag is ignored when the member completes a quorum, and obeyed among silent peers.
  await cluster.kill("bc");
  await cluster.start("c", "--force-new-cluster");
  assert.deepEqual(await cluster.voters("abc", "c"), before);
  await cluster.kill("ac");
  await cluster.start("c", "--force-new-cluster");
  await cluster.voters("c");
  await cluster.start("ab");
  await cluster.waits("c", "two-clusters", /from a, b/);
  assert.deepEqual(await cluster.voters("abc"), before);
});

scenario(
  "each disk may be wiped as soon as the member before has told systemd that it is ready",
  async (t) => {
    const cluster = await Fixture.of(t, "abc");
    await cluster.start("abc");
    await cluster.notified("abc");
    await cluster.put("a");
    for (const name of "abc") {
      await cluster.wipe(name);
      await cluster.start(name);
      await cluster.notified(name);
    }
    await cluster.hasKey("a");
  },
);

scenario("all members get new addresses at once, and then each other's", async (t) => {
  const cluster = await Fixture.of(t, "abc");
  await cluster.start("abc");
  await cluster.notified("abc");
  const before = await cluster.voters("abc");
  const ports = [await freePortPair(), await freePortPair(), await freePortPair()];
  for (const order of ["abc", "bca"]) {
    await cluster.kill("abc");
    cluster.move(order, ports);
    await cluster.start("abc");
    await cluster.notified("abc");
    await cluster.hasStoredUrls();
    assert.deepEqual(await cluster.voters("abc"), before);
  }
});

scenario(
  "TLS is turned on and off member by member, and a wrong authority halts that in time",
  async (t) => {
    const cluster = await Fixture.of(t, "abc");
    const quordutl = join(import.meta.dirname, "../../../bin/quordutl");
    const hosts = [..."abc"].map((name) => `${name}=127.0.0.1`);
    for (const out of ["right", "wrong"])
      execFileSync(quordutl, ["certs", ...hosts, "--out", join(cluster.root, out)], {
        stdio: "pipe",
      });
    const restart = async (name: string, certs?: string): Promise<void> => {
      const plainClients = `--listen-client-urls=http://${cluster.process(name).endpoint}`;
      await cluster.process(name).stop();
      cluster.secure = cluster.secure.replace(name, "") + (certs ? name : "");
      cluster.list("abc");
      // As the manual says, a member that turns TLS off keeps its certificate to dial the others.
      const kept = [
        `--peer-cert-file=${cluster.root}/right/${name}.crt`,
        `--peer-key-file=${cluster.root}/right/${name}.key`,
        `--peer-trusted-ca-file=${cluster.root}/right/ca.crt`,
      ];
      const flags = certs ? [`--certs=${join(cluster.root, certs)}`] : ["--certs=", ...kept];
      await cluster.start(name, plainClients, ...flags);
    };
    await cluster.start("abc");
    await cluster.notified("abc");
    const before = await cluster.voters("abc");
    await restart("a", "right");
    await cluster.notified("a");

    await restart("b", "wrong");
    // b can serve only under the leader c. The call fails unless a leads.
    await cluster.until(async () => {
      const move = { targetID: before["c"]! };
      await cluster
        .call("a", (client) => client.call(Maintenance.method.moveLeader, move))
        .catch(() => {});
      const page = await (await cluster.page("b", "/readyz"))?.text().catch(() => "");
      return page?.includes("members_file failed: a runs, but has no connection") === true;
    });
    assert.equal(cluster.hasNotified("b"), false);

    for (const [names, certs] of [
      ["bc", "right"],
      ["abc", undefined],
    ] as const) {
      for (const name of names) {
        await restart(name, certs);
        await cluster.notified(name);
      }
      await cluster.hasStoredUrls();
    }
    assert.deepEqual(await cluster.voters("abc"), before);
  },
);

assert.ok(chosen > 0, `no scenario matches ${only}`);
