import assert from "node:assert/strict";
import { isIP } from "node:net";
import { test } from "node:test";
import { Logger } from "../../common/observe/index.ts";
import type { LookUp } from "../../wire/sockets/index.ts";
import { LookUps } from "./look-ups.ts";
import { ask, askAndWait, FixedCatalog, responderOf } from "./testkit.ts";
import type { ZoneOptions } from "./zone.ts";

/** A zone whose service `db` has these instances. `names` has addresses, or how a look-up fails. */
function zoneOf(instances: readonly string[], options: Partial<ZoneOptions> = {}) {
  const names: Record<string, string[] | "EAI_AGAIN" | "hangs"> = {
    "a.test": ["2001:db8::1", "10.0.1.1"],
    "b.test": ["10.0.1.2", "10.0.1.1"],
  };
  const asked: string[] = [];
  const lookUp: LookUp = async (host) => {
    asked.push(host);
    const found = names[host] ?? "ENOTFOUND";
    if (found === "hangs") return new Promise(() => {});
    if (typeof found === "string") throw Object.assign(new Error(found), { code: found });
    return found.map((address) => ({ address, family: isIP(address) }));
  };
  const lookUps = new LookUps(lookUp, new Logger({ level: "error" }));
  const catalog = new FixedCatalog({ db: instances, api: ["10.0.2.1:80"] });
  const responder = responderOf(catalog, options, (name) => lookUps.find(name));
  const reply = (question: string) => askAndWait(responder, `${question}.service.internal`);
  const answers = async (question: string) => (await reply(question)).answers.toSorted();
  return { names, asked, responder, reply, answers };
}

test("host names give their addresses: alone, together, and beside IP addresses", async () => {
  for (const [instances, a, aaaa] of [
    [["a.test:1"], ["10.0.1.1"], ["2001:db8::1"]],
    [["b.test:1"], ["10.0.1.1", "10.0.1.2"], []],
    [["a.test:1", "b.test:1", "gone.test:1"], ["10.0.1.1", "10.0.1.2"], ["2001:db8::1"]],
    [["10.0.0.1:1", "10.0.1.2:1", "b.test:1"], ["10.0.0.1", "10.0.1.1", "10.0.1.2"], []],
    [["10.0.0.1:1", "gone.test:1"], ["10.0.0.1"], []],
    [["API.service.internal.:1"], ["10.0.2.1"], []],
    [["db.service.internal:1"], [], []],
  ] as const) {
    const { answers } = zoneOf(instances);
    assert.deepEqual([await answers("A db"), await answers("AAAA db")], [a, aaaa], `${instances}`);
  }
});

test("SRV keeps each host name, and adds its address", async () => {
  const { answers, additionals } = await zoneOf(["a.test:1", "b.test:2"]).reply("SRV db");
  assert.deepEqual(answers.toSorted(), ["1 1 1 a.test", "1 1 2 b.test"]);
  assert.deepEqual(additionals.toSorted(), ["a.test A 10.0.1.1", "b.test A 10.0.1.1"]);
});

test("without any address the answer is one CNAME in turn, which hides no SRV", async () => {
  const { reply, answers } = zoneOf(["x.test:1", "y.test:1"]);
  const records = [await reply("A db"), await reply("AAAA db")].flatMap(
    (one) => one.packet.answers!,
  );
  const alias = { type: "CNAME", ttl: 0 };
  assert.partialDeepStrictEqual(records, [alias, alias]);
  assert.equal(new Set(records.map((one) => Reflect.get(one, "data"))).size, 2);
  assert.deepEqual(await answers("SRV db"), ["1 1 1 x.test", "1 1 1 y.test"]);
  assert.deepEqual(await answers("A _db._tcp"), []);
});

test("a limit of one address reaches those of host names in turn", async () => {
  const { answers } = zoneOf(["10.0.0.1:1", "b.test:1"], { addressesMax: 1 });
  const found = [await answers("A db"), await answers("A db"), await answers("A db")];
  assert.deepEqual(found.flat().toSorted(), ["10.0.0.1", "10.0.1.1", "10.0.1.2"]);
});

test("a name is followed, keeps its addresses while its servers fail, and ends", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const { names, asked, answers } = zoneOf(["c.test:1"]);
  for (const [state, expected] of [
    [["10.0.3.1"], "10.0.3.1"],
    [["10.0.3.2"], "10.0.3.2"],
    ["EAI_AGAIN", "10.0.3.2"],
    [undefined, "c.test"],
  ] as const) {
    Object.assign(names, { "c.test": state });
    nowMs += 2_000;
    assert.deepEqual(await Promise.all([answers("A db"), answers("A db")]), [
      [expected],
      [expected],
    ]);
    assert.deepEqual(await answers("A db"), [expected]);
  }
  assert.equal(asked.length, 4);
});

test("a look-up that hangs delays only the first queries of its own service", async () => {
  const { names, responder, answers } = zoneOf(["10.0.0.1:1", "c.test:1"]);
  names["c.test"] = "hangs";
  const first = answers("A db");
  assert.deepEqual(ask(responder, "A api.service.internal").answers, ["10.0.2.1"]);
  assert.deepEqual(await first, ["10.0.0.1"]);
  assert.deepEqual(ask(responder, "A db.service.internal").answers, ["10.0.0.1"]);
});
