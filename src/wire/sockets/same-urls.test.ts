import assert from "node:assert/strict";
import { isIP } from "node:net";
import { test } from "node:test";
import { whyUrlsDiffer } from "./same-urls.ts";

const LINES = { info: () => {}, warn: () => {} };
const ADDRESSES: Readonly<Record<string, readonly string[]>> = {
  a: ["10.0.0.1"],
  b: ["fd00::b"],
  both: ["fd00::2", "10.0.0.2"],
};

const compare = (a: string, b: string) =>
  whyUrlsDiffer([a], [b], {
    lines: LINES,
    lookUp: async (host) =>
      (ADDRESSES[host] ?? [host]).map((address) => ({ address, family: isIP(address) })),
  });

test("two URLs that lead to the same place are the same", async () => {
  for (const [a, b] of [
    ["http://a:1", "http://A:1"],
    ["http://a:1", "http://10.0.0.1:1"],
    ["http://b:1", "http://[FD00:0::b]:1"],
    ["http://both:1", "http://10.0.0.2:1"],
    ["http://both:1", "http://[fd00::2]:1"],
    ["http://[fe80::1%25eth0]:1", "http://[fe80:0::1%25eth0]:1"],
    ["unix:///a", "unix:///a"],
  ] as const)
    assert.equal(await compare(a, b), undefined, `${a} ${b}`);
});

test("others are told by what they lead to", async () => {
  const differ = (a: string, b: string) => `resolved urls: "${a}" != "${b}"`;
  assert.equal(
    await compare("http://a:1", "http://b:1"),
    differ("http://10.0.0.1:1", "http://[fd00::b]:1"),
  );
  const [here, there] = ["http://[fe80::1%25eth0]:1", "http://[fe80::1%25eth1]:1"];
  assert.equal(await compare(here, there), differ(here, there));
  assert.equal(
    await compare("http://a:80", "http://a:1"),
    differ("http://10.0.0.1:80", "http://10.0.0.1:1"),
  );
});
