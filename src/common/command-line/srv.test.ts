import assert from "node:assert/strict";
import { test } from "node:test";
import { fullNames, readNameSearch } from "./name-search.ts";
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
    assert.deepEqual(fullNames("_a._tcp.b", readNameSearch(conf, "host.own.net")), names, conf);
  assert.deepEqual(fullNames("_a._tcp.b.", readNameSearch("search x.org", "host")), ["_a._tcp.b."]);
  assert.deepEqual(fullNames("a", readNameSearch("", "host")), ["a."]);
});

test("the records of the first name that has any are returned, lowest priority number first", async () => {
  const asked: string[] = [];
  const ask = async (name: string) => {
    asked.push(name);
    if (name !== "a.y.") throw Object.assign(new Error("no"), { code: "ENOTFOUND" });
    return [2, 1].map((port) => ({ name: `n${port}`, port, priority: port, weight: 0 }));
  };
  const search = { domains: ["x", "y", "z"], dots: 1 };
  const found = [
    { host: "n1", port: 1, priority: 1, weight: 0 },
    { host: "n2", port: 2, priority: 2, weight: 0 },
  ];
  assert.deepEqual(await lookUpSrv("a", ask, search), found);
  assert.deepEqual(asked, ["a.x.", "a.y."]);
  await assert.rejects(lookUpSrv("b", ask, search), /^Error: lookup b on .*: no such host$/);
});
