/** Takes one instance of each example through the events that the guide lists. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parse } from "yaml";
import { type KeyValue, KV, Lease } from "../../lib/api.ts";
import { say } from "../../lib/cluster/command.ts";
import { freshFile } from "../../lib/daemon.ts";
import { freePort } from "../../lib/processes.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { eventually } from "../../lib/until.ts";
import { GUIDE } from "./guide.ts";
import { Instance } from "./instance.ts";
import { SecureCluster } from "./secure-cluster.ts";

/** How the examples prove their user: by a certificate, or by a password and this kind of token. */
type Identity = "certificate" | "simple" | "jwt";

interface Fixture {
  readonly cluster: SecureCluster;
  readonly instances: readonly Instance[];
}

const EXAMPLES = ["spring-boot", "go", "go-zero", "python"];
const PASSWORD = "it's: 100% $ecret";
const TOKEN_SECONDS = 8;
/** A registration without renewals is gone after the examples' TTL of 10 s, and an election. */
const EXPIRY_MS = 13_000;
const REGISTRY = "services/greeter/";

const SCENARIOS: Readonly<Record<string, (fixture: Fixture) => Promise<void>>> = {
  "a layer overrides the default": useLayers,
  "invalid records are skipped": writeInvalidRecords,
  "tokens expire": outliveTokens,
  "the leases are lost": revokeLeases,
  "the leader is killed": killLeader,
  "the cluster is down, and compacts a change before the instances return": missChange,
  "no instance keeps taking leases": countLeases,
};

export async function checkExamples(identity: Identity): Promise<void> {
  const missing = ["mvn", "go", "python3"].filter((name) => findProgram(name) === undefined);
  if (missing.length > 0) {
    console.log(`skipped: the examples need ${missing.join(", ")}`);
    return;
  }
  await using cluster = await startCluster(identity);
  using stops = new DisposableStack();
  const instances: Instance[] = [];
  for (const name of EXAMPLES) {
    // The guide says that go-zero cannot use JWTs.
    const own = name === "go-zero" && identity === "jwt" ? "certificate" : identity;
    const variables = [...storeVariables(cluster, own), `GREETER_LAYER=${name}`];
    instances.push(stops.use(new Instance(name, await freePort(), variables)));
  }
  for (const instance of instances) {
    await instance.serving();
    await instance.shows("greeting", "hello");
  }
  const fixture = { cluster, instances };
  await assertCurrent(fixture);
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    say(`  ${name}`);
    await scenario(fixture);
    await assertCurrent(fixture);
  }
  say("  SIGTERM deregisters");
  await terminate(fixture);
}

/** The user has only the role of the guide. */
async function startCluster(identity: Identity): Promise<SecureCluster> {
  const key = freshFile("jwt.key", randomUUID());
  const cluster = await SecureCluster.start(3, [
    identity === "jwt"
      ? `--auth-token=jwt,sign-method=HS256,priv-key=${key},ttl=${TOKEN_SECONDS}s`
      : `--auth-token-ttl=${TOKEN_SECONDS}`,
  ]);
  await cluster.issue("--client=greeter", "--client=nobody");
  const { roles } = parse(/^roles:\n( .*\n)+/m.exec(readFileSync(GUIDE, "utf8"))![0]);
  const greeter = { roles: ["greeter"], passwordFile: freshFile("password", PASSWORD) };
  await cluster.apply({ roles, users: { greeter } });
  await cluster.put("greeter/default/greeting", "hello");
  return cluster;
}

/** With a password, the certificate names no user, so that it cannot hide a failed sign-in. */
function storeVariables(cluster: SecureCluster, identity: Identity): string[] {
  const hasPassword = identity !== "certificate";
  const stem = cluster.cert(hasPassword ? "nobody" : "greeter");
  return [
    `STORE_ENDPOINTS=${cluster.endpoints.join(",")}`,
    `STORE_CA=${cluster.cert("ca.crt")}`,
    `STORE_CERT=${stem}.crt`,
    `STORE_KEY=${stem}.key`,
    ...(hasPassword ? ["STORE_USER=greeter", `STORE_PASSWORD=${PASSWORD}`] : []),
  ];
}

/** All instances are registered, and each sees a new setting and a new instance. */
async function assertCurrent({ cluster, instances }: Fixture): Promise<void> {
  const id = randomUUID();
  const [greeting, Addr] = [`你好 ${id}`, `${id}.example:80`];
  await cluster.put("greeter/default/greeting", greeting);
  await cluster.ctl("del", "--prefix", `${REGISTRY}other-`);
  await cluster.put(`${REGISTRY}other-${id}`, JSON.stringify({ Addr }));
  const addresses = [Addr, ...instances.map(({ address }) => address)].toSorted();
  for (const instance of instances) {
    await instance.shows("greeting", greeting);
    await instance.shows("instances", addresses);
  }
  await eventually(async () => {
    const listed = await cluster.ctl("service", "show", "greeter");
    assert.deepEqual(listed.match(/^\S+(?= +passing)/gm)?.toSorted(), addresses);
  });
}

async function useLayers({ cluster, instances }: Fixture): Promise<void> {
  await cluster.put("greeter/default/greeting", "old");
  for (const canary of instances) {
    const key = `greeter/${canary.name}/greeting`;
    await cluster.put(key, "new");
    await canary.shows("greeting", "new");
    for (const other of instances) if (other !== canary) await other.shows("greeting", "old");
    await cluster.ctl("del", key);
  }
}

async function writeInvalidRecords({ cluster }: Fixture): Promise<void> {
  for (const [i, text] of ["", "{", "null", "[]", '{"Addr":7}', "\xff"].entries()) {
    await cluster.put(`${REGISTRY}invalid-${i}`, Buffer.from(text, "latin1"));
  }
}

/** A record that had expired meanwhile would have a new revision of creation. */
async function outliveTokens({ cluster }: Fixture): Promise<void> {
  const creations = async (): Promise<string[]> =>
    (await leasedRecords(cluster)).map((kv) => `${Buffer.from(kv.value)} ${kv.createRevision}`);
  const before = await creations();
  await sleep(TOKEN_SECONDS * 1_000 + EXPIRY_MS);
  assert.deepEqual(await creations(), before);
}

async function revokeLeases({ cluster }: Fixture): Promise<void> {
  const { root } = await cluster.leader();
  const records = await leasedRecords(cluster);
  assert.equal(records.length, EXAMPLES.length);
  for (const { lease } of records) await root.call(Lease.method.leaseRevoke, { ID: lease });
}

/** Each member leads and is killed in turn, so that every watch and every renewal has to move. */
async function killLeader(fixture: Fixture): Promise<void> {
  const { cluster } = fixture;
  for (const member of cluster.members) {
    await cluster.lead(member);
    await member.kill();
    // A registration that depends on the first endpoint would expire in this time.
    if (member === cluster.members[0]) await sleep(EXPIRY_MS);
    await assertCurrent(fixture);
    await cluster.startAll();
  }
}

async function missChange({ cluster, instances }: Fixture): Promise<void> {
  await cluster.put("greeter/default/greeting", "before");
  for (const instance of instances) await instance.shows("greeting", "before");
  await cluster.killAll();
  // Each example retries within this time.
  await sleep(3_000);
  for (const instance of instances) {
    await instance.shows("greeting", "before");
    instance.signal("SIGSTOP");
  }
  await cluster.startAll();
  await cluster.put("greeter/default/greeting", "missed");
  await cluster.ctl("del", "--prefix", `${REGISTRY}other-`);
  await cluster.compact();
  for (const instance of instances) instance.signal("SIGCONT");
  for (const instance of instances) await instance.shows("greeting", "missed");
}

/** A client that registers again in a loop looks healthy, but takes a lease each second. */
async function countLeases({ cluster }: Fixture): Promise<void> {
  await sleep(EXPIRY_MS);
  const { root } = await cluster.leader();
  const { leases } = await root.call(Lease.method.leaseLeases, {});
  // go-zero keeps its old lease after a failed watch, and Java's example takes one for each token.
  assert.ok(leases.length <= 3 * EXAMPLES.length, `${leases.length} leases`);
}

/** The history tells a deregistration from an expiry, which has no author. */
async function terminate({ cluster, instances }: Fixture): Promise<void> {
  const records = await leasedRecords(cluster);
  assert.equal(records.length, EXAMPLES.length);
  for (const instance of instances) instance.signal("SIGTERM");
  await eventually(async () => assert.deepEqual(await leasedRecords(cluster), []));
  for (const { key } of records) {
    const last = await cluster.ctl("history", `${Buffer.from(key)}`, "--limit=1", "-w", "json");
    assert.match(last, /"author":"greeter"/);
  }
}

async function leasedRecords(cluster: SecureCluster): Promise<KeyValue[]> {
  const { root } = await cluster.leader();
  const range = { key: Buffer.from(REGISTRY), rangeEnd: Buffer.from("services/greeter0") };
  const { kvs } = await root.call(KV.method.range, range);
  return kvs.filter(({ lease }) => lease !== 0n);
}
