import assert from "node:assert/strict";
import { test } from "node:test";
import { serveDns } from "../../../../test/lib/dns.ts";
import { fullNames, readResolvConf } from "./resolv-conf.ts";
import { lookUpSrv } from "./srv.ts";

test("short names are completed by the search domains of the system", () => {
  const cases: readonly (readonly [conf: string, names: string[]])[] = [
    ["nameserver 10.0.0.1", ["_a._tcp.b.", "_a._tcp.b.own.net."]],
    ["search x.org y.org.", ["_a._tcp.b.", "_a._tcp.b.x.org.", "_a._tcp.b.y.org."]],
    ["search x.org\ndomain z.org", ["_a._tcp.b.", "_a._tcp.b.z.org."]],
    ["search x.org\n;search no\n#search no", ["_a._tcp.b.", "_a._tcp.b.x.org."]],
    // As in a pod of Kubernetes.
    ["search x.org\noptions edns0 ndots:5", ["_a._tcp.b.x.org.", "_a._tcp.b."]],
    ["search .\noptions ndots:2", ["_a._tcp.b.", "_a._tcp.b.own.net."]],
  ];
  for (const [conf, names] of cases)
    assert.deepEqual(fullNames("_a._tcp.b", readResolvConf(conf, "host.own.net")), names, conf);
  assert.deepEqual(fullNames("_a._tcp.b.", readResolvConf("search x.org", "host")), ["_a._tcp.b."]);
  assert.deepEqual(fullNames("a", readResolvConf("", "host")), ["a."]);
});

test("the records of the first name that has any are returned", async (t) => {
  const dns = await serveDns({ "SRV a.y": ["1 n1", "2 n2.test"] }, "127.0.0.1", 0);
  t.after(dns.close);
  const servers = [{ host: "127.0.0.1", port: dns.port }];
  const conf = { ...readResolvConf("search x y z", "host"), servers };
  assert.deepEqual(await lookUpSrv("a", conf), [
    { host: "n1", port: 1, priority: 0, weight: 0 },
    { host: "n2.test", port: 2, priority: 0, weight: 0 },
  ]);
  assert.deepEqual(dns.asked, ["SRV a.x", "SRV a.y"]);
  await assert.rejects(lookUpSrv("b", conf), /^Error: lookup b on .*: no such host$/);
});
