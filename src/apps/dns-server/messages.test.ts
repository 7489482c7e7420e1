/**
 * Tests the codec of `wire/dns` through a zone. `dns-packet` writes the queries and reads the
 * responses.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import dnsPacket, { type OptAnswer, type Packet } from "dns-packet";
import { Prng } from "../../common/base/index.ts";
import { addresses, ask, FixedCatalog, queryOf, replyOf, responderOf } from "./testkit.ts";

const catalog = new FixedCatalog({
  one: [{ address: "[::1]:80", tags: ["a.b"] }, "db.test:1"],
  eight: addresses(8),
  many: addresses(100),
  huge: addresses(5_000),
});
const responder = responderOf(catalog);
const respond = (query: Uint8Array) => replyOf(responder.respond(query, "udp"));

const QUESTION = { type: "A", name: "eight.service.internal" } as const;
const OPT = { type: "OPT", name: "." } as OptAnswer;
const encode = (packet: Packet) => dnsPacket.encode({ id: 9, questions: [QUESTION], ...packet });

test("a datagram has 512 bytes, or what EDNS announces between 512 and 1,232", () => {
  for (const [udpPayloadSize, bytesMax] of [
    [undefined, 512],
    [100, 512],
    [800, 800],
    [4096, 1232],
  ] as const) {
    const asking = udpPayloadSize === undefined ? {} : { edns: { udpPayloadSize } };
    const { bytes, packet, opt } = ask(responder, "A many.service.internal", asking);
    assert.ok(bytes <= bytesMax && bytes > bytesMax - 16, `${bytes} of ${bytesMax}`);
    assert.ok(packet.flag_tc);
    assert.equal(opt?.udpPayloadSize, udpPayloadSize && 1232);
  }
  assert.equal(ask(responder, "A many.service.internal").answers.length, 29);
});

test("additional records are left out before answers, and without TC", () => {
  const { answers, additionals, packet } = ask(responder, "SRV eight.service.internal");
  assert.deepEqual([answers.length, additionals.length, packet.flag_tc], [8, 4, false]);
  const cut = ask(responder, "SRV many.service.internal");
  assert.deepEqual([cut.additionals, cut.packet.flag_tc], [[], true]);
});

test("TCP has all answers, or as many as 65,535 bytes hold", () => {
  const many = ask(responder, "SRV many.service.internal", { transport: "tcp" });
  assert.deepEqual([many.answers.length, many.additionals.length], [100, 100]);
  for (const type of ["A", "SRV"]) {
    const { bytes, packet } = ask(responder, `${type} huge.service.internal`, { transport: "tcp" });
    assert.ok(bytes > 65_470 && bytes <= 65_535 && !packet.flag_tc);
  }
});

test("an address is added only for a target that a pointer can reach", () => {
  catalog.set("large", addresses(600));
  const { answers, additionals } = ask(responder, "SRV large.service.internal", {
    transport: "tcp",
  });
  assert.equal(answers.length, 600);
  assert.ok(additionals.length > 300 && additionals.length < 600);
  for (const line of additionals) {
    const [name, , address] = line.split(" ") as [string, string, string];
    assert.equal(name, `${address.replaceAll(".", "-")}.addr.service.internal`);
  }
});

test("EDNS: a later version is BADVERS, DO is repeated, other flags and options are not", () => {
  const later = respond(encode({ additionals: [{ ...OPT, ednsVersion: 1 }] }));
  assert.deepEqual([later.code, later.opt!.ednsVersion, later.answers], ["BADVERS", 0, []]);
  const options: OptAnswer["options"] = [{ code: 12, length: 8 }];
  const { code, opt } = respond(encode({ additionals: [{ ...OPT, flags: 0x8040, options }] }));
  assert.deepEqual([code, opt!.flags, opt!.options], ["NOERROR", 0x8000, []]);
});

test("a faulty query is FORMERR, and another opcode NOTIMP, with the query's id", () => {
  const header = encode({}).subarray(0, 12);
  const withName = (name: string) =>
    Buffer.concat([header, Buffer.from(`${name}\0\x01\0\x01`, "latin1")]);
  const cutOption = Buffer.concat([
    encode({ additionals: [OPT] }).subarray(0, -1),
    Buffer.of(1, 0),
  ]);
  const namedOpt = encode({ additionals: [{ type: "NULL", name: "a", data: Buffer.alloc(0) }] });
  namedOpt[namedOpt.length - 9] = 41;
  for (const [why, query] of Object.entries({
    "no question": encode({ questions: [] }),
    "two questions": encode({ questions: [QUESTION, QUESTION] }),
    "a cut question": encode({}).subarray(0, -1),
    "a pointer to itself": withName("\xc0\x0c"),
    "a label of 64 bytes": withName(`\x40${"a".repeat(64)}\0`),
    "a name of 256 bytes": withName(`${"\x01a".repeat(126)}\x02aa\0`),
    "two OPT": encode({ additionals: [OPT, OPT] }),
    "OPT among the answers": encode({ answers: [OPT] }),
    "OPT with a name": namedOpt,
    "a cut OPT": encode({ additionals: [OPT] }).subarray(0, -1),
    "a cut option": cutOption,
  })) {
    const { code, packet } = respond(query);
    assert.deepEqual([code, packet.id], ["FORMERR", 9], why);
  }
  assert.equal(respond(withName(`${"\x01a".repeat(127)}\0`)).code, "REFUSED");
  const update = respond(encode({ flags: 5 << 11 }));
  assert.deepEqual([update.code, Reflect.get(update.packet, "opcode")], ["NOTIMP", "UPDATE"]);
});

test("a response gets no response, nor do bytes without a header", async () => {
  const response = await responder.respond(encode({}), "udp")!;
  assert.equal(responder.respond(response, "udp"), undefined);
  assert.equal(responder.respond(encode({}).subarray(0, 11), "udp"), undefined);
});

/** Bytes that mean something in a length, a count or a pointer. */
const TELLING = [0, 1, 2, 12, 41, 46, 63, 64, 0x80, 0xc0, 0xff];

function mutate(query: Buffer, random: Prng): Buffer {
  const at = random.below(query.length + 1);
  const byte = random.oneIn(2) ? TELLING[random.below(TELLING.length)]! : random.below(256);
  const [front, back] = [query.subarray(0, at), query.subarray(at)];
  if (random.oneIn(8)) return front;
  if (random.oneIn(8)) return Buffer.concat([front, query.subarray(random.below(at + 1))]);
  return Buffer.concat([front, Buffer.of(byte), back.subarray(random.oneIn(4) ? 0 : 1)]);
}

test("whatever arrives, the response is a whole message within its limit (QUORD_SEED)", async () => {
  const random = new Prng(Number(process.env["QUORD_SEED"] ?? 1));
  const questions = ["A many", "SRV _eight._tcp", "ANY a.b.one", "SRV one", "A 10-0-0-1.addr"];
  const samples = [
    ...questions.map((one) => `${one}.service.internal`),
    "NS service.internal",
  ].flatMap((question) => [queryOf(question), queryOf(question, { edns: {} })]);
  const codes = new Set<string>();
  for (let round = 0; round < 20_000; round++) {
    let query = samples[random.below(samples.length)]!;
    for (let left = 1 + random.below(3); left > 0; left--) query = mutate(query, random);
    const response = await responder.respond(query, "udp");
    const shown = query.toString("hex");
    assert.equal(response === undefined, query.length < 12 || query[2]! >= 0x80, shown);
    if (response === undefined) continue;
    const { code, packet, opt, bytes, answers } = replyOf(response);
    codes.add(code);
    assert.deepEqual([packet.type, packet.id], ["response", query.readUInt16BE(0)], shown);
    assert.ok(bytes <= (opt === undefined ? 512 : 1232), shown);
    if (code === "NOERROR" || code === "NXDOMAIN") {
      assert.deepEqual(packet.questions, questionsOf(query), shown);
    } else assert.ok(answers.length === 0 && bytes <= query.length, shown);
  }
  assert.equal([...codes].sort().join(), "BADVERS,FORMERR,NOERROR,NOTIMP,NXDOMAIN,REFUSED");
});

/**
 * The question as `dns-packet` decodes it. The counts of the other sections are zeroed, or it would
 * also reject records that a server may ignore.
 */
function questionsOf(query: Buffer): Packet["questions"] {
  return dnsPacket.decode(Buffer.from(query).fill(0, 6, 12)).questions;
}
