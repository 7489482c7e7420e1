import assert from "node:assert/strict";
import { once } from "node:events";
import { isIP } from "node:net";
import { test } from "node:test";
import { pairUrls, whyUrlsDiffer } from "./same-urls.ts";

const LOGGER = { info: () => {}, warn: () => {} };
const ADDRESSES: Readonly<Record<string, readonly string[]>> = {
  a: ["10.0.0.1"],
  b: ["fd00::b"],
  both: ["fd00::2", "10.0.0.2"],
};

const compare = (a: string, b: string) =>
  whyUrlsDiffer([a], [b], {
    logger: LOGGER,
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

test("others are compared by what they lead to", async () => {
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

test("lists with the same texts are paired without a look-up", async () => {
  const asked: string[] = [];
  const lookUp = async (host: string) => {
    asked.push(host);
    return [{ address: "10.0.0.1", family: 4 }];
  };
  const here = [["http://gone:1"], ["http://a:1"]];
  const there = [["http://10.0.0.1:1"], ["http://gone:1"]];
  const { pairs } = await pairUrls(here, there, { logger: LOGGER, lookUp });
  assert.deepEqual([pairs.get(here[0]!), pairs.get(here[1]!)], there.toReversed());
  assert.deepEqual(asked, ["a", "10.0.0.1"]);
});

test("the deadline of a pairing ends a look-up that hangs, and is not renewed", async () => {
  const lookUp = async (_host: string, signal?: AbortSignal) => {
    await once(signal!, "abort");
    throw signal!.reason;
  };
  const there = Array.from({ length: 9 }, (_, i) => [`http://10.0.0.${i}:1`]);
  const options = { logger: LOGGER, lookUp, until: performance.now() + 10 };
  const { why } = await pairUrls([["http://gone:1"]], there, options);
  assert.equal(why, 'failed to resolve "http://gone:1" (i/o timeout)');
});
