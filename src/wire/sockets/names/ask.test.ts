import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";
import { test, type TestContext } from "node:test";
import { type Answer, decode, encode, type Packet, streamDecode, streamEncode } from "dns-packet";
import { freePort } from "../../../../test/lib/processes.ts";
import { askDns } from "./ask.ts";
import { readResolvConf } from "./resolv-conf.ts";

const [ANSWER, TRUNCATED, SERVFAIL] = [0x0080, 0x0200, 2];

/** The changes that make a query its response; undefined for silence. */
type Respond = (type: string, transport: "udp" | "tcp") => Packet | undefined;

async function serve(t: TestContext, respond: Respond): Promise<{ host: string; port: number }> {
  // `freePort` holds this port for UDP on 127.0.0.1.
  const place = { host: "127.0.0.53", port: await freePort() };
  const to = (query: Packet, transport: "udp" | "tcp"): Packet | undefined => {
    const changes = respond(query.questions![0]!.type, transport);
    return changes && { ...query, type: "response", flags: ANSWER, ...changes };
  };
  const udp = createSocket("udp4").on("message", (query, { port, address }) => {
    const response = to(decode(query), "udp");
    if (response) udp.send(encode(response), port, address);
  });
  const tcp = createServer((socket) => {
    socket.once("data", (query: Buffer) =>
      socket.end(streamEncode(to(streamDecode(query), "tcp")!)),
    );
  });
  await Promise.all([
    once(udp.bind(place.port, place.host), "listening"),
    once(tcp.listen(place), "listening"),
  ]);
  t.after(() => void [udp.close(), tcp.close()]);
  return place;
}

const records = (count: number): Answer[] =>
  Array.from({ length: count }, (_, i) => ({ name: "a", type: "A", data: `127.0.2.${i}` }));

async function countFrom(servers: { host: string; port: number }[], timeoutMs = 10_000) {
  const outcome = await askDns("a.", "host", { ...readResolvConf("", ""), servers, timeoutMs });
  return typeof outcome === "string" ? outcome : outcome.length;
}

test("an answer that is too long for a datagram is fetched over TCP", async (t) => {
  const server = await serve(t, (_, transport) =>
    transport === "udp" ? { flags: ANSWER | TRUNCATED } : { answers: records(200) },
  );
  assert.equal(await countFrom([server]), 200);
});

test("the next server is asked when one fails or is silent", async (t) => {
  const silent = await serve(t, () => undefined);
  const failing = await serve(t, () => ({ flags: SERVFAIL }));
  const good = await serve(t, () => ({ answers: records(1) }));
  assert.equal(await countFrom([failing, silent, good], 500), 1);
  assert.equal(await countFrom([failing]), "failed");
  assert.equal(await countFrom([silent], 10), "silent");
});

test("a server that never answers for IPv6 is not waited for", async (t) => {
  const types: string[] = [];
  const server = await serve(t, (type) => {
    types.push(type);
    return type === "A" ? { answers: records(1) } : undefined;
  });
  assert.equal(await countFrom([server], 7000), 1);
  assert.deepEqual(types.toSorted(), ["A", "AAAA"], "the question was not repeated first");
});
