/**
 * The agent's DNS with the programs that people use: dig, glibc through dnsmasq, and HAProxy, with
 * the settings of docs/reference/dns.md. All run on a machine of their own, with the usual ports,
 * which needs root.
 *
 *   npm run suite -- dns [--server quord|etcd]
 */
import assert from "node:assert/strict";
import { parseArgs } from "node:util";
import type { Kind } from "../../../lib/binaries.ts";
import { runCommand, say, skip } from "../../../lib/cluster/command.ts";
import { serveDns } from "../../../lib/dns.ts";
import { isWithin, Machine, runWithin } from "../../../lib/machine.ts";
import { until } from "../../../lib/until.ts";
import { dig, getent, HaProxy, startDnsmasq, UPSTREAM } from "./programs.ts";
import { API, MANY, Fixture } from "./fixture.ts";

const { values } = parseArgs({ options: { server: { type: "string", default: "quord" } } });
if (!isWithin()) process.exit(runWithin() ?? skip("this user can make no networks"));

const machine = new Machine();
const fixture = new Fixture(values.server as Kind);
const hostsOf = (addresses: readonly string[]) => addresses.map((one) => one.split(":")[0]!).sort();

/** Waits until each program has these instances of `api`. */
async function allSee(haProxy: HaProxy, addresses: readonly string[]): Promise<void> {
  const hosts = String(hostsOf(addresses));
  await until(async () => String((await dig("api.service.internal")).answers) === hosts);
  await until(async () => String(await getent("ahostsv4", "api.service.internal")) === hosts);
  await until(async () => String(await haProxy.servers()) === String(addresses.toSorted()));
}

async function beforeTheFirstRead(): Promise<void> {
  await fixture.agent.start();
  assert.equal((await dig("api.service.internal")).status, "SERVFAIL");
  await fixture.startCluster();
  await fixture.fill();
  await until(async () => (await dig("api.service.internal")).answers.length === API.length);
  await until(async () => (await dig("many.service.internal")).answers.length === MANY.length);
}

async function withDig(): Promise<void> {
  const srv = "1 1 8001 127-0-1-1.addr.service.internal.";
  for (const [words, status, answers] of [
    ["API.service.internal +tcp", "NOERROR", hostsOf(API)],
    ["blue.api.service.internal SRV +noedns", "NOERROR", [srv]],
    ["127-0-1-1.addr.service.internal +dnssec", "NOERROR", ["127.0.1.1"]],
    ["six.service.internal AAAA @::1", "NOERROR", ["2001:db8::7"]],
    ["six.service.internal AAAA @::1 +tcp", "NOERROR", ["2001:db8::7"]],
    ["_db._tcp.service.internal SRV", "NOERROR", ["1 1 5432 db.example.com."]],
    ["service.internal NS", "NOERROR", ["127-0-0-1.addr.service.internal."]],
    ["api.service.internal AAAA", "NOERROR", []],
    ["nope.service.internal", "NXDOMAIN", []],
    ["example.com", "REFUSED", []],
    ["api.service.internal +edns=1 +noednsnegotiation", "BADVERS", []],
    ["api.service.internal +opcode=status", "NOTIMP", []],
  ] as const) {
    const found = await dig(words);
    assert.deepEqual([found.status, found.answers], [status, answers], found.text);
  }
  assert.match((await dig("nope.service.internal")).text, /^service\.internal\.\s+1\s+IN\s+SOA/m);
  assert.match((await dig("many.service.internal SRV +ignore")).text, /flags: qr aa tc rd;/);
  assert.match((await dig("many.service.internal SRV")).text, /ANSWER: 100, .* ADDITIONAL: 101/);
}

async function withGlibc(): Promise<void> {
  await startDnsmasq();
  machine.resolver = ["nameserver 127.0.0.1", "search service.internal"];
  assert.deepEqual(await getent("ahosts", "api.service.internal"), hostsOf(API));
  assert.deepEqual(await getent("ahosts", "api"), hostsOf(API));
  assert.deepEqual(await getent("ahosts", "blue.api.service.internal"), ["127.0.1.1"]);
  assert.deepEqual(await getent("ahosts", "six.service.internal"), ["2001:db8::7"]);
  assert.deepEqual(await getent("ahosts", "many.service.internal"), hostsOf(MANY));
  assert.deepEqual(await getent("ahosts", "nope.service.internal"), []);
}

/** The agent asks dnsmasq for these names, and has its own zone as a search domain. */
async function withHostNames(): Promise<void> {
  const zone = { "A a.example": ["198.18.0.1"], "A b.example": ["198.18.0.2", "198.18.0.3"] };
  const upstream = await serveDns(zone, UPSTREAM);
  machine.hosts = ["10.0.5.1 short", "2001:db8::5 short"];
  for (const [name, instances, expected] of [
    ["one", ["a.example:1"], ["198.18.0.1"]],
    ["two", ["a.example:1", "b.example:1"], ["198.18.0.1", "198.18.0.2", "198.18.0.3"]],
    ["mixed", ["a.example:1", "gone.example:1", "10.0.4.1:1"], ["10.0.4.1", "198.18.0.1"]],
    ["short", ["short:1"], ["10.0.5.1", "2001:db8::5"]],
    ["alias", ["six.service.internal:1"], ["2001:db8::7"]],
  ] as const) {
    await fixture.store(name, instances);
    const full = `${name}.service.internal`;
    await until(async () => String(await getent("ahosts", full)) === String(expected));
    const dug = [...(await dig(`${full} A +tcp`)).answers, ...(await dig(`${full} AAAA`)).answers];
    assert.deepEqual(dug, expected);
    assert.equal((await dig(`${full} SRV`)).answers.length, instances.length);
  }
  assert.match((await dig("one.service.internal SRV")).text, /^a\.example\.\s.*198\.18\.0\.1$/m);
  await fixture.store("lost", ["lost:1"]);
  await until(async () => String((await dig("lost.service.internal")).answers) === "lost.");
  zone["A a.example"] = ["198.18.0.9"];
  await until(async () => String(await getent("ahosts", "one.service.internal")) === "198.18.0.9");
  upstream.close();
}

async function withChanges(haProxy: HaProxy): Promise<void> {
  await allSee(haProxy, API);
  assert.deepEqual(await haProxy.reached(), API);
  fixture.closeBackend(API[0]!);
  await allSee(haProxy, API.slice(1));
  assert.deepEqual(await haProxy.reached(), API.slice(1));
  await fixture.openBackend(API[0]!);
  // These do not fit into a datagram, and share a host.
  const more = Array.from({ length: 60 }, (_, i) => `127.0.1.1:${9000 + i}`);
  await fixture.store("api", more);
  await until(async () => String(await haProxy.servers()) === String([...API, ...more].sort()));
  await fixture.remove("api", more);
  await allSee(haProxy, API);
}

async function withoutTheCluster(haProxy: HaProxy): Promise<void> {
  await fixture.killCluster();
  await allSee(haProxy, API);
  await fixture.agent.stop();
  assert.deepEqual(await haProxy.reached(), API);
  await fixture.agent.start();
  await until(async () => (await dig("many.service.internal")).status !== "SERVFAIL");
  assert.deepEqual((await dig("many.service.internal")).answers, hostsOf(MANY));
  await allSee(haProxy, API);
  assert.deepEqual(await haProxy.reached(), API);
  await fixture.startCluster();
  fixture.closeBackend(API[2]!);
  await allSee(haProxy, API.slice(0, 2));
}

await runCommand("dns", async () => {
  await beforeTheFirstRead();
  say("SERVFAIL until the cluster is there");
  await withDig();
  say("dig gets each kind of answer");
  await withGlibc();
  say("glibc finds services through dnsmasq");
  await withHostNames();
  say("dig and glibc find instances that have host names");
  const haProxy = await HaProxy.start();
  await withChanges(haProxy);
  say("dig, glibc and HAProxy follow changes");
  await withoutTheCluster(haProxy);
  say("the last state stays without the cluster, also after the agent's restart");
  return [];
});
