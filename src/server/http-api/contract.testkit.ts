/** What `/v1/` does wherever it is served: on a member, and in front of quord or etcd. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { textToBytes } from "../../common/base/index.ts";
import { type Client, kv, lease } from "../../client/core/index.ts";
import { drain, undrain } from "../../client/directory/index.ts";
import { until } from "../../../test/lib/until.ts";
import type { Answer, ApiClient } from "../../../test/lib/clients/api-client.ts";

/** A cluster without users, and the API in front of it. */
export interface Target {
  readonly api: ApiClient;
  readonly rpc: Client;
}

export function claim(
  target: () => Target,
  name: string,
  check: (at: Target) => Promise<void>,
): void {
  test(name, { timeout: 120_000 }, () => check(target()));
}

export const statusOf = async (answer: Promise<Answer>): Promise<number> => (await answer).status;

/**
 * Resolves with a function that counts the living leases that were granted after this call. Older
 * leases do not count: those of earlier claims may expire at any moment.
 */
export async function countNewLeases(rpc: Client): Promise<() => Promise<number>> {
  const living = async () => (await rpc.call(lease.leases, {})).leases.map(({ ID }) => ID);
  const older = new Set(await living());
  return async () => (await living()).filter((ID) => !older.has(ID)).length;
}

async function leaseOf(rpc: Client, key: string): Promise<bigint> {
  return (await rpc.call(kv.range, { key: textToBytes(key) })).kvs[0]!.lease;
}

/** Writes all keys in transactions of 100. */
async function fill(rpc: Client, keys: readonly string[], value = "v"): Promise<void> {
  const put = (key: string) => ({
    requestPut: { key: textToBytes(key), value: textToBytes(value) },
  });
  for (let at = 0; at < keys.length; at += 100) {
    await rpc.call(kv.txn, { success: keys.slice(at, at + 100).map(put) });
  }
}

const numbered = (count: number, name: (n: string) => string): string[] =>
  Array.from({ length: count }, (_, n) => name(String(n).padStart(4, "0")));

function propertiesContract(target: () => Target): void {
  claim(target, "a prefix is a .properties file, unless a key has that name", async ({ api }) => {
    const file = async (query = "") => (await api.get(`keys/boot/.properties${query}`)).text;
    assert.equal(await statusOf(api.get("keys/boot/.properties")), 404);
    await api.put("keys/booty", "other");
    const { revision } = (await api.put("keys/boot/db/hosts", '["a","é\\n"]')).json;
    await api.put("keys/boot/port", "80");
    const hosts = "db.hosts[0]=a\ndb.hosts[1]=\\u00e9\\n\n";
    assert.equal(await file(), `${hosts}port=80\n`);
    assert.equal(await file(`?rev=${revision}`), hosts);
    assert.equal(await statusOf(api.get("keys/boot/-prod.properties")), 404);
    await api.put("keys/boot/.properties", "stored");
    assert.equal(await file(), "stored");
  });

  claim(target, "a .properties file comes whole or not at all", async ({ api, rpc }) => {
    await fill(
      rpc,
      numbered(50, (n) => `whole/a/${n}`),
    );
    assert.equal((await api.get("keys/whole/.properties")).text.split("\n").length, 51);
    for (const [key, value, cause] of [
      ["a.0049", "other", /both set/],
      ["z", "x".repeat(140_000), /over 128 KiB/],
      ["z", `["${"x".repeat(40_000)}"]`, /over 32 KiB/],
      ["z".repeat(900), `[${"1,".repeat(2000)}1]`, /over 1 MiB/],
    ] as const) {
      await api.put(`keys/whole/${key}`, value);
      const { status, text } = await api.get("keys/whole/.properties");
      assert.equal(status, 409);
      assert.match(text, cause);
      await api.delete(`keys/whole/${key}`);
    }
  });
}

function keysContract(target: () => Target): void {
  claim(
    target,
    "a value comes back byte for byte, and is never read as a form",
    async ({ api }) => {
      const form = api.with({ "content-type": "application/x-www-form-urlencoded" });
      for (const [value, type] of [
        [Buffer.from("a=1&b=%20+é\r\n"), "text/plain; charset=utf-8"],
        [Buffer.from("<script>alert(1)</script>\r\nSet-Cookie: a=b"), "text/plain; charset=utf-8"],
        [Buffer.alloc(0), "text/plain; charset=utf-8"],
        [Buffer.alloc(1_000_000, 0xff), "application/octet-stream"],
      ] as const) {
        const stored = await form.put("keys/raw/page.html", value);
        const { bytes, headers } = await api.get("keys/raw/page.html");
        assert.ok(bytes.equals(value));
        assert.deepEqual(
          [headers["content-type"], headers.etag],
          [type, `"${stored.json.revision}"`],
        );
      }
      const { headers, text } = await api.ask("HEAD", "keys/raw/page.html");
      assert.deepEqual([headers["content-length"], text], ["1000000", ""]);
      assert.equal(await statusOf(api.delete("keys/raw/page.html")), 200);
      assert.equal(await statusOf(api.get("keys/raw/page.html")), 404);
      assert.equal(await statusOf(api.delete("keys/raw/page.html")), 404);
    },
  );

  claim(target, "any bytes are a key, in the path or in the query", async ({ api }) => {
    await api.put("keys//odd//../a+b%20%ff%00", "1");
    assert.equal((await api.get("keys?key=/odd//../a%2Bb+%FF%00")).text, "1");
    await api.put("keys?key=/odd/%1b%c2%9b", Uint8Array.of(0x80));
    const { json, text } = await api.get("keys?prefix=/odd/");
    assert.equal(json.keys[0].valueBase64, "gA==");
    assert.equal(atob(json.keys[1].keyBase64), "/odd//../a+b \xff\0");
    assert.match(text, /^[ -~]*\n$/);
    assert.equal((await api.pages("prefix=/odd/&limit=1")).pages.length, 2);
  });

  claim(target, "a tag counts as a compressing proxy has changed it", async ({ api }) => {
    for (const form of ['W/"N"', "W/N", '"N-gzip"', '"N-br"', 'W/"N-zstd"']) {
      const { revision } = (await api.put("keys/zipped")).json;
      const tag = form.replace("N", revision);
      assert.equal(await statusOf(api.with({ "if-none-match": tag }).get("keys/zipped")), 304);
      const matching = api.with({ "if-match": tag });
      assert.equal(await statusOf(matching.put("keys/zipped")), 200, tag);
      assert.equal(await statusOf(matching.put("keys/zipped")), 412, tag);
    }
  });

  claim(target, "conditions decide a write in one transaction", async ({ api }) => {
    const create = api.with({ "if-none-match": "*" });
    const racers = await Promise.all(numbered(8, String).map((n) => create.put("keys/cas", n)));
    assert.deepEqual(racers.map(({ status }) => status).sort(), [200, ...Array(7).fill(412)]);
    const etag = racers[0]!.headers.etag!;
    const matching = (tags: string) => api.with({ "if-match": tags });
    for (const tags of ['"1"', 'W/"1"', '"1-gzip"', '"0"', '"other"', '"1", "999999"']) {
      assert.equal(await statusOf(matching(tags).put("keys/cas", "lost")), 412, tags);
      assert.equal(await statusOf(matching(tags).delete("keys/cas")), 412, tags);
      assert.equal(await statusOf(matching(tags).get("keys/cas")), 412, tags);
    }
    for (const tags of ["*", '"0"']) {
      assert.equal(await statusOf(matching(tags).put("keys/cas-missing", "lost")), 412);
    }
    const cached = await api.with({ "if-none-match": `"1", W/${etag}` }).get("keys/cas");
    assert.deepEqual([cached.status, cached.headers["content-length"]], [304, undefined]);
    assert.equal(await statusOf(api.with({ "if-none-match": etag }).put("keys/cas")), 412);
    const { json } = await matching(`"1", ${etag}`).put("keys/cas", "won");
    assert.equal(await statusOf(matching(String(json.revision)).delete("keys/cas")), 200);
  });

  claim(target, "the past can be read until it is compacted", async ({ api, rpc }) => {
    const old = (await api.put("keys/past", "old")).json.revision;
    const { revision } = (await api.put("keys/past", "new")).json;
    assert.equal((await api.get(`keys/past?rev=${old}`)).text, "old");
    assert.equal((await api.get(`keys?prefix=past&rev=${old}`)).json.keys[0].value, "old");
    assert.equal(await statusOf(api.get(`keys/past?rev=${revision + 1000}`)), 400);
    await rpc.call(kv.compact, { revision });
    assert.equal(await statusOf(api.get(`keys/past?rev=${old}`)), 410);
  });

  claim(target, "a request that might mean something else changes nothing", async ({ api }) => {
    await api.put("keys/safe/a", "1");
    for (const [status, detail, answer] of [
      [400, /unknown parameter "tll"/, api.put("keys/safe/a?tll=5")],
      [400, /ttl must be a whole number/, api.put("keys/safe/a?ttl=30s")],
      [400, /twice/, api.put("keys/safe/a?ttl=1&ttl=2")],
      [400, /not empty/, api.delete("keys")],
      [400, /not empty/, api.delete("keys?prefix=")],
      [400, /name a key/, api.delete("keys/")],
      [400, /unknown parameter "prefix"/, api.delete("keys?key=x&prefix=safe/")],
      [400, /unknown parameter "delimiter"/, api.delete("keys?prefix=safe/&delimiter=/")],
      [400, /single key/, api.with({ "if-match": '"1"' }).delete("keys?prefix=safe/")],
      [400, /If-Match must be/, api.with({ "if-match": "" }).put("keys/safe/a")],
      [404, /lists a directory/, api.delete("keys/safe/")],
      [404, /use \/v1\/keys\/KEY/, api.put("kv/safe/a?cas=0")],
      [405, /GET, PUT, DELETE, HEAD/, api.ask("POST", "keys/safe/a")],
      [413, /too large|larger than max/, api.put("keys/safe/a", Buffer.alloc(3_000_000))],
      [415, /Content-Encoding/, api.with({ "content-encoding": "gzip" }).put("keys/safe/a")],
    ] as const) {
      const { json } = await answer;
      assert.equal(json.status, status, json.detail);
      assert.match(json.detail, detail);
    }
    assert.equal((await api.get("keys/safe/a")).text, "1");
    await api.put("keys/safe0", "beside");
    assert.equal((await api.delete("keys?prefix=safe/")).json.deleted, 1);
  });
}

function listingContract(target: () => Target): void {
  claim(target, "all pages show one revision", async ({ api, rpc }) => {
    const keys = numbered(250, (n) => `pages/${n}`);
    await fill(rpc, keys);
    const { json: first } = await api.get("keys?prefix=pages/&limit=100&values=false");
    await api.delete("keys?prefix=pages/02");
    const rest = await api.pages(first.next.split("?")[1]);
    assert.deepEqual(rest.names, keys.slice(100));
    assert.deepEqual(
      rest.pages.map(({ revision }) => revision),
      [first.revision, first.revision],
    );
    assert.equal(rest.pages[0].keys[0].value, undefined);
  });

  claim(
    target,
    "each directory is listed once, whatever the size of a page",
    async ({ api, rpc }) => {
      const plain = ["tree/", "tree/a", "tree/a.", "tree/a0", "tree/z"];
      await fill(rpc, [...plain, ...numbered(300, (n) => `tree/a/${n}`), "tree//", "tree/zz/y/x"]);
      const expected = [...plain, "tree/a/", "tree//", "tree/zz/"].sort();
      for (const limit of [1, 2, 3, 1000]) {
        const { names } = await api.pages(`prefix=tree/&delimiter=/&limit=${limit}`);
        assert.deepEqual(names, expected);
      }
    },
  );
}

function ttlContract(target: () => Target): void {
  claim(
    target,
    "a repeated put renews its one lease, and changes nothing",
    async ({ api, rpc }) => {
      const newLeases = await countNewLeases(rpc);
      const first = await api.put("keys/beat?ttl=600", "up");
      const ID = await leaseOf(rpc, "beat");
      await until(async () => (await rpc.call(lease.timeToLive, { ID })).TTL < 599);
      const sentAt = performance.now();
      assert.deepEqual((await api.put("keys/beat?ttl=600", "up")).json, first.json);
      const { TTL } = await rpc.call(lease.timeToLive, { ID });
      assert.ok(TTL >= Math.floor(600 - (performance.now() - sentAt) / 1000));
      await api.put("keys/beat?ttl=600", "busy");
      await api.put("keys/beat?ttl=keep", "idle");
      assert.deepEqual(
        [await leaseOf(rpc, "beat"), (await api.get("keys/beat")).text],
        [ID, "idle"],
      );
      assert.equal(await statusOf(api.put("keys/no-beat?ttl=keep")), 404);
      await api.delete("keys/beat");
      assert.equal(await newLeases(), 0);
    },
  );

  claim(target, "leases do not pile up in races, or after a 412", async ({ api, rpc }) => {
    const newLeases = await countNewLeases(rpc);
    const puts = numbered(20, String).map((n, at) => api.put(`keys/race?ttl=${600 + (at % 3)}`, n));
    for (const put of puts) assert.equal(await statusOf(put), 200);
    const create = api.with({ "if-none-match": "*" });
    await Promise.all(numbered(10, String).map((n) => create.put("keys/race-once?ttl=600", n)));
    assert.equal(await newLeases(), 2);
    assert.equal((await api.get("keys?prefix=race")).json.keys.length, 2);
  });

  claim(target, "a lease of others is neither renewed nor revoked", async ({ api, rpc }) => {
    const { ID: foreign } = await rpc.call(lease.grant, { TTL: 600 });
    await rpc.call(kv.put, { key: textToBytes("theirs"), lease: foreign });
    await api.put("keys/theirs?ttl=600");
    const ours = await leaseOf(rpc, "theirs");
    assert.notEqual(ours, foreign);
    await rpc.call(kv.put, { key: textToBytes("guest"), lease: ours });
    await api.put("keys/theirs?ttl=600");
    assert.notEqual(await leaseOf(rpc, "theirs"), ours);
    await api.put("keys/guest?ttl=600");
    assert.notEqual(await leaseOf(rpc, "guest"), ours);
    for (const ID of [foreign, ours]) assert.ok((await rpc.call(lease.timeToLive, { ID })).TTL > 0);
  });
}

function watchContract(target: () => Target): void {
  claim(target, "a stream has the present keys, then one event for each revision", async (at) => {
    const { api, rpc } = at;
    await fill(
      rpc,
      numbered(50, (n) => `seen/${n}`),
    );
    using events = await api.events("prefix=seen/");
    const start = await events.until("ready");
    assert.deepEqual(start[0], { event: "reset", data: { reason: "start" }, id: "reset" });
    assert.equal(start.flatMap(({ data }) => data.keys ?? []).length, 50);
    assert.ok(start.slice(1, -1).every(({ id }) => id === undefined));
    const forged = "a\r\n\nevent: reset\ndata: {}\u2028";
    await fill(rpc, ["seen/a", "seen/b"], forged);
    const { revision } = (await api.delete("keys?prefix=seen/")).json;
    const [put, deleted] = [(await events.next())!, (await events.next())!];
    assert.deepEqual(
      put.data.changes.map(({ value }: any) => value),
      [forged, forged],
    );
    assert.deepEqual([deleted.id, deleted.data.changes.length], [String(revision), 52]);
    assert.deepEqual(deleted.data.changes.at(-1), { type: "delete", key: "seen/b" });
  });

  claim(target, "a stream resumes, or resets if its history is lost", async ({ api, rpc }) => {
    const ids: number[] = [];
    for (const value of "abc") ids.push((await api.put("keys/resumed", value)).json.revision);
    const from = (id: number) =>
      api.with({ "last-event-id": `${id}` }).events("key=resumed&since=0");
    using resumed = await from(ids[0]!);
    const seen = [await resumed.next(), await resumed.next(), await resumed.next()];
    assert.deepEqual(
      seen.map((each) => `${each!.event} ${each!.id}`),
      [`ready ${ids[0]}`, `change ${ids[1]}`, `change ${ids[2]}`],
    );
    await rpc.call(kv.compact, { revision: ids[2]! });
    for (const [id, reason] of [
      [ids[0]!, "compacted"],
      [ids[2]! + 1000, "restored"],
    ] as const) {
      using events = await from(id);
      assert.deepEqual((await events.until("reset")).at(-1)!.data, { reason });
      assert.equal((await events.until("ready"))[0]!.data.keys[0].value, "c");
    }
  });

  claim(target, "with once, a stream ends after the keys, or after the next change", async (at) => {
    const namesIn = async (query: string): Promise<string[]> => {
      const { text } = await at.api.get(`watch?key=once&once=true${query}`);
      return text.match(/(?<=^event: )(?!progress)\w+/gm)!;
    };
    const { revision } = (await at.api.put("keys/once")).json;
    assert.deepEqual(await namesIn(""), ["reset", "keys", "ready"]);
    const waiting = namesIn(`&since=${revision}`);
    await at.api.put("keys/once");
    assert.deepEqual(await waiting, ["ready", "change"]);
  });

  claim(target, "a stream that was lost before ready begins anew, whatever its URL", async (at) => {
    const { revision } = (await at.api.put("keys/anew")).json;
    const from = (id: string) =>
      at.api.with({ "last-event-id": id }).events(`key=anew&since=${revision}`);
    using lost = await from(String(revision + 1000));
    using again = await from((await lost.next())!.id!);
    assert.equal((await again.next())!.event, "reset");
  });
}

function servicesContract(target: () => Target): void {
  const found = async (api: ApiClient, path: string): Promise<string[]> =>
    (await api.get(`services/${path}`)).json.instances.map((i: any) => `${i.address} ${i.health}`);

  claim(target, "an instance is registered, found and removed", async ({ api, rpc }) => {
    const newLeases = await countNewLeases(rpc);
    const body = '\ufeff{"tags":["v2"],"metadata":{"zone":"a"}}';
    const first = await api.put("services/api/10.0.0.7:80?ttl=600", body);
    const again = api.put("services/api/10.0.0.7:80?ttl=600", Buffer.from(body, "utf16le"));
    assert.deepEqual((await again).json, first.json);
    await api.put("services/api/[::1]:80");
    await api.put("services/api/db:80?ttl=600", '{"health":"failing","reason":"cold"}');
    await api.put("keys/services/api/broken:1", "{");
    assert.deepEqual(await found(api, "api"), ["10.0.0.7:80 passing", "[::1]:80 passing"]);
    assert.deepEqual(await found(api, "api?tag=v2"), ["10.0.0.7:80 passing"]);
    assert.equal((await found(api, "api?health=any")).at(-1), "db:80 failing");
    assert.deepEqual((await api.get("services")).json.services, [
      { service: "api", passing: 2, failing: 1, drained: 0 },
    ]);
    assert.equal(JSON.parse((await api.get("keys/services/api/[::1]:80")).text).Addr, "[::1]:80");
    await api.put("services/api/db:80?ttl=600");
    for (const address of ["10.0.0.7:80", "[::1]:80", "db:80"]) {
      assert.equal(await statusOf(api.delete(`services/api/${address}`)), 200);
    }
    assert.equal(await statusOf(api.delete("services/api/db:80")), 404);
    assert.deepEqual([await found(api, "api?health=any"), await newLeases()], [[], 0]);
  });

  claim(
    target,
    "a drain holds through heartbeats, changes and a new start",
    async ({ api, rpc }) => {
      const [path, named] = ["services/web/web1:80", { service: "web", address: "web1:80" }];
      await api.put(`${path}?ttl=600`);
      await drain(rpc, { ...named, reason: "kernel", since: "" }, {});
      const { json } = await api.put(`${path}?ttl=600`);
      assert.deepEqual((await api.put(`${path}?ttl=600`)).json, { ...json, health: "drained" });
      await api.put(`${path}?ttl=600`, '{"tags":["new"]}');
      await api.delete(path);
      assert.equal((await api.put(`${path}?ttl=600`)).json.health, "drained");
      assert.deepEqual((await api.pages("prefix=services/web/")).names, []);
      await undrain(rpc, named, {});
      assert.deepEqual(await found(api, "web"), ["web1:80 passing"]);
    },
  );

  claim(target, "a wrong registration is refused with its cause", async ({ api }) => {
    for (const [path, body, detail] of [
      ["API/a:1", "", /lower-case/],
      ["api/a", "", /host:port/],
      ["api/a%2Fb:1", "", /host:port/],
      ["api/0.0.0.0:1", "", /other machines/],
      ["api/a:1", "tags=a", /not JSON/],
      ["api/a:1", '{"tags":[],}', /column 11: JSON allows no comma/],
      ["api/a:1", "[]", /JSON object/],
      ["api/a:1", '{"tag":[]}', /unknown field "tag"/],
      ["api/a:1", '{"metadata":{"a":{}}}', /object of strings/],
      ["api/a:1", '{"health":"drained"}', /"passing" or "failing"/],
    ] as const) {
      assert.match((await api.put(`services/${path}`, body)).json.detail, detail);
    }
  });
}

function guardContract(target: () => Target): void {
  claim(target, "a foreign page can neither write nor read", async ({ api }) => {
    const own = `http://${api.address}`;
    for (const origin of ["https://shop.example", "null", "*", own]) {
      for (const method of ["OPTIONS", "GET", "PUT", "POST", "DELETE"]) {
        const { status, headers } = await api.with({ origin }).ask(method, "keys/guarded");
        assert.deepEqual([status, headers["access-control-allow-origin"]], [403, undefined]);
      }
    }
    assert.equal(await statusOf(api.with({ "sec-fetch-site": "cross-site" }).get("keys")), 403);
    assert.equal(await statusOf(api.with({ "sec-fetch-site": "none" }).get("keys/guarded")), 404);
  });
}

/** Moves many megabytes, so only the suite runs it. */
export function sizesContract(target: () => Target): void {
  claim(target, "a page ends early for its bytes, and for its reads", async ({ api, rpc }) => {
    const big = numbered(7, (n) => `big/${n}`);
    for (const key of big) await fill(rpc, [key], "x".repeat(1_000_000));
    const byBytes = await api.pages("prefix=big/");
    assert.deepEqual([byBytes.names, byBytes.pages.length], [big, 2]);
    const directories = numbered(110, (n) => `wide/${n}/`);
    await fill(
      rpc,
      directories.flatMap((directory) => numbered(9, (n) => directory + n)),
    );
    const byReads = await api.pages("prefix=wide/&delimiter=/");
    assert.deepEqual([byReads.names, byReads.pages.length], [directories, 2]);
  });

  claim(target, "a reader that pauses misses nothing", async ({ api }) => {
    using events = await api.events("key=slow");
    await events.until("ready");
    const ids: string[] = [];
    for (let n = 0; n < 60; n++) {
      ids.push(String((await api.put("keys/slow", "x".repeat(200_000))).json.revision));
    }
    for (const id of ids) assert.equal((await events.next())!.id, id);
  });
}

export const CONTRACTS = [
  keysContract,
  propertiesContract,
  listingContract,
  ttlContract,
  watchContract,
  servicesContract,
  guardContract,
];
