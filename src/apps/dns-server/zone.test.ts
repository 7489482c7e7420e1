import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import dnsPacket from "dns-packet";
import { until } from "../../../test/lib/until.ts";
import { DNS_DEFAULTS, domainProblem } from "./index.ts";
import { Responder } from "./responder.ts";
import {
  addresses,
  ask,
  askAndWait,
  FixedCatalog,
  queryOf,
  replyOf,
  responderOf,
} from "./testkit.ts";
import { Zone } from "./zone.ts";

const V6 = "20010db8000000000000000000000007";
const SOA = [
  "service.internal SOA 127-0-0-1.addr.service.internal hostmaster.service.internal",
  "7 3600 600 86400 1",
].join(" ");

function shop(): FixedCatalog {
  return new FixedCatalog({
    api: [
      { address: "10.0.0.1:80", tags: ["Blue", "v1.2"] },
      { address: "10.0.0.1:81", tags: ["green"] },
      { address: "10.0.0.2:80", tags: ["red"], health: "failing" },
      { address: "10.0.0.3:80", tags: ["blue"], health: "drained" },
      { address: "[2001:db8::7]:443", tags: ["green"] },
    ],
    down: [{ address: "10.0.0.9:80", health: "failing" }],
  });
}

const SRV_OF_API = [
  "1 1 443 " + V6 + ".addr.service.internal",
  "1 1 80 10-0-0-1.addr.service.internal",
  "1 1 81 10-0-0-1.addr.service.internal",
];

test("each name has the records of its healthy instances, and each address once", () => {
  const responder = responderOf(shop());
  for (const [question, expected] of Object.entries({
    "A api": ["10.0.0.1"],
    "AAAA api": ["2001:db8::7"],
    "ANY api": ["10.0.0.1"],
    "SRV api": SRV_OF_API,
    "SRV _api._tcp": SRV_OF_API,
    "SRV blue.api": [SRV_OF_API[1]],
    "SRV v1.2.api": [SRV_OF_API[1]],
    "AAAA green.api": ["2001:db8::7"],
    "A 10-0-0-1.addr": ["10.0.0.1"],
    [`AAAA ${V6}.addr`]: ["2001:db8::7"],
  })) {
    const { code, answers, packet } = ask(responder, `${question}.service.internal`);
    assert.deepEqual([code, answers.toSorted()], ["NOERROR", expected], question);
    assert.deepEqual([packet.flag_aa, packet.flag_rd, packet.flag_ra], [true, true, false]);
    for (const record of packet.answers!) assert.equal(Reflect.get(record, "ttl"), 1);
  }
});

test("SRV and NS come with the address of each target", () => {
  const responder = responderOf(shop());
  assert.deepEqual(ask(responder, "SRV api.service.internal").additionals.toSorted(), [
    "10-0-0-1.addr.service.internal A 10.0.0.1",
    `${V6}.addr.service.internal AAAA 2001:db8::7`,
  ]);
  const { answers, additionals } = ask(responder, "NS service.internal");
  assert.deepEqual(answers, ["127-0-0-1.addr.service.internal"]);
  assert.deepEqual(additionals, ["127-0-0-1.addr.service.internal A 127.0.0.1"]);
  assert.equal(`service.internal SOA ${ask(responder, "SOA service.internal").answers}`, SOA);
});

test("only a name with nothing at or below it is NXDOMAIN, and each denial has the SOA", () => {
  const responder = responderOf(shop());
  const empty = ["TXT api.", "A down.", "SRV _down._tcp.", "A red.api.", "A 2.api."];
  const parents = ["A ", "A _tcp.", "A addr.", "AAAA 10-0-0-1.addr."];
  const absent = ["A nope.", "A x.nope.", "A pink.api.", "A x.blue.api.", "SRV _nope._tcp."];
  const misspelt = ["SRV api._tcp.", "SRV _api._udp.", "SRV x._api._tcp.", "A 10.0.0.1.addr."];
  const noAddresses = ["A 10-0-0-256.addr.", "A 10-0-1.addr.", "A 010-0-0-1.addr.", "A ab.addr."];
  for (const [expected, questions] of Object.entries({
    NOERROR: [...empty, ...parents],
    NXDOMAIN: [...absent, ...misspelt, ...noAddresses],
  })) {
    for (const question of questions) {
      const { code, answers, authorities, packet } = ask(responder, `${question}service.internal`);
      assert.deepEqual([code, answers, authorities], [expected, [], [SOA]], question);
      assert.ok(packet.flag_aa);
    }
  }
});

test("a service may be called addr", () => {
  const responder = responderOf(
    new FixedCatalog({ addr: [{ address: "10.0.0.5:1", tags: ["a"] }] }),
  );
  for (const name of ["addr", "a.addr", "10-0-0-5.addr"]) {
    assert.deepEqual(ask(responder, `A ${name}.service.internal`).answers, ["10.0.0.5"]);
  }
});

test("other zones, classes and transfers are refused", () => {
  const responder = responderOf(shop());
  const name = "api.service.internal";
  const dotInLabel = queryOf("A api.service-internal");
  dotInLabel[dotInLabel.indexOf("-")] = ".".charCodeAt(0);
  for (const query of [
    ...["example.com", "internal", ".", "api.xservice.internal"].map((one) => queryOf(`A ${one}`)),
    queryOf("AXFR service.internal"),
    queryOf("IXFR service.internal"),
    dnsPacket.encode({ questions: [{ type: "A", class: "CH", name }] }),
    dotInLabel,
  ]) {
    const { code, packet, answers } = replyOf(responder.respond(query, "udp"));
    assert.deepEqual([code, packet.flag_aa, answers], ["REFUSED", false, []]);
  }
});

test("before the first read nothing is denied, and a stale catalog is answered from", () => {
  const catalog = shop();
  const responder = responderOf(catalog);
  catalog.isReady = false;
  assert.equal(ask(responder, "A nope.service.internal").code, "SERVFAIL");
  assert.equal(ask(responder, "A example.com").code, "REFUSED");
  [catalog.isReady, catalog.isStale] = [true, true];
  assert.deepEqual(ask(responder, "A api.service.internal").answers, ["10.0.0.1"]);
});

test("the next answer shows a change", () => {
  const catalog = shop();
  const responder = responderOf(catalog);
  assert.deepEqual(ask(responder, "A blue.api.service.internal").answers, ["10.0.0.1"]);
  catalog.set("api", [{ address: "10.0.0.4:80", tags: ["blue"] }]);
  assert.deepEqual(ask(responder, "A blue.api.service.internal").answers, ["10.0.0.4"]);
  catalog.set("api", []);
  assert.equal(ask(responder, "A api.service.internal").code, "NXDOMAIN");
});

test("names match in any case, and the question comes back as it was written", () => {
  const responder = responderOf(shop(), { domain: "Example.COM.", ttlSeconds: 70_000 });
  const { packet } = ask(responder, "A bLuE.ApI.eXample.cOm");
  assert.equal(packet.questions![0]!.name, "bLuE.ApI.eXample.cOm");
  const expected = { name: "bLuE.ApI.eXample.cOm", type: "A", class: "IN", flush: false };
  assert.deepEqual(packet.answers, [{ ...expected, ttl: 70_000, data: "10.0.0.1" }]);
  assert.match(ask(responder, "A x.example.com").authorities[0]!, /^example\.com SOA .* 70000$/);
});

test("each address comes first in turn, whatever else is asked between", () => {
  const responder = responderOf(new FixedCatalog({ a: addresses(4), b: addresses(4) }));
  const firsts = addresses(4).map(() => {
    for (const other of ["AAAA a", "SRV a", "A b"]) ask(responder, `${other}.service.internal`);
    return `${ask(responder, "A a.service.internal").answers[0]}:80`;
  });
  assert.deepEqual(firsts.toSorted(), addresses(4));
});

test("a limit of one address reaches all in turn, without TC, and leaves SRV whole", () => {
  const responder = responderOf(new FixedCatalog({ a: addresses(3) }), { addressesMax: 1 });
  const replies = addresses(3).map(() => ask(responder, "A a.service.internal"));
  assert.deepEqual(replies.map(({ answers }) => `${answers}:80`).toSorted(), addresses(3));
  assert.ok(replies.every(({ packet }) => !packet.flag_tc));
  assert.equal(ask(responder, "SRV a.service.internal").answers.length, 3);
});

test("stored addresses that DNS cannot carry are left out", async () => {
  const hosts = ["", "a..b", "a b", "a\0b", "é.test", "-a", "10.0.0.256", "010.0.0.1", "[1::2::3]"];
  const long = ["x".repeat(64), `${"x.".repeat(127)}x`, "[fe80::1%eth0]"];
  const ports = ["10.0.0.1", "10.0.0.1:0", "10.0.0.1:65536", "10.0.0.1:http", "10.0.0.1:-1"];
  const bad = [...[...hosts, ...long].map((host) => `${host}:80`), ...ports];
  const good = ["[::ffff:10.0.0.8]:65535", "10.0.0.8:65535", "web_1.:80"];
  const responder = responderOf(new FixedCatalog({ a: [...bad, ...good] }));
  assert.deepEqual((await askAndWait(responder, "A a.service.internal")).answers, ["10.0.0.8"]);
  assert.deepEqual((await askAndWait(responder, "SRV a.service.internal")).answers.toSorted(), [
    "1 1 65535 10-0-0-8.addr.service.internal",
    "1 1 80 web_1",
  ]);
});

test("a domain must be a name, and leave room for the longest service", () => {
  for (const domain of ["", ".", "a..b", "a b", "10.0.0.1"]) {
    assert.match(domainProblem(domain)!, /domain name/);
  }
  const longest = `${"x.".repeat(91)}xx`;
  assert.match(domainProblem(`x${longest}`)!, /no room/);
  const responder = responderOf(shop(), { domain: longest });
  assert.equal(ask(responder, `SRV api.${longest}`, { edns: {} }).answers.length, 3);
  assert.ok(ask(responder, `A nope.${longest}`).packet.flag_tc, "the SOA does not fit");
});

test("responses, truncations and dropped messages are counted", () => {
  const responder = responderOf(new FixedCatalog({ a: addresses(40) }));
  for (const name of ["a.service.internal", "x.test", "y.test"]) ask(responder, `A ${name}`);
  responder.respond(Buffer.alloc(3), "udp");
  const { responses, truncated, dropped } = responder.counts;
  assert.deepEqual([responses.NOERROR, responses.REFUSED, truncated, dropped], [1, 2, 1, 1]);
});

test("no query makes the records of a large service", async (t) => {
  const catalog = new FixedCatalog({});
  catalog.isReady = false;
  const zone = new Zone(DNS_DEFAULTS, "127.0.0.1", catalog, async () => []);
  t.after(await zone.keepPrepared());
  const responder = new Responder(zone);
  catalog.isReady = true;
  catalog.set("a", addresses(2_000));
  assert.equal(ask(responder, "A a.service.internal").code, "SERVFAIL");
  await until(() => ask(responder, "SOA service.internal").code === "NOERROR");
  for (const instance of catalog.instances("a"))
    Object.defineProperty(instance, "address", { get: () => assert.fail("a record is made") });
  const { answers, packet } = ask(responder, "A a.service.internal", { edns: {} });
  assert.deepEqual([answers.length, packet.flag_tc], [74, true]);

  const fresh = addresses(2_000).map((address) => address.replace("10.0.", "10.1."));
  const first = () => ask(responder, "A a.service.internal").answers[0]!;
  catalog.set("a", fresh);
  assert.match(first(), /^10\.0\./);
  await until(() => first().startsWith("10.1."));
  catalog.set("a", addresses(2_000));
  await setImmediate();
  catalog.set("a", []);
  await zone.keepPrepared();
  assert.equal(ask(responder, "A a.service.internal").code, "NXDOMAIN");
});
