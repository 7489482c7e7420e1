/** Answers that a real server gives only on a bad day. The suite `backup-store` has a real one. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import fc from "fast-check";
import { freshFile } from "../../../test/lib/daemon.ts";
import type { StoreOptions } from "./open.ts";
import { s3Settings } from "./s3-settings.ts";
import { S3Store } from "./s3.ts";
import { element, textOf } from "./xml.ts";

const KEYS = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };

type Answer = (response: ServerResponse) => unknown;
const says =
  (status: number, body = "", headers = {}): Answer =>
  (response) =>
    response.writeHead(status, headers).end(body);
const fails = (status: number, code: string): Answer =>
  says(status, `<Error><Code>${code}</Code><Message>no\x1b</Message></Error>`);
const bodyOf = (bytes: number) => Readable.from([Buffer.alloc(bytes)]);

/** A store whose server gives these answers, one after the other. */
async function scripted(t: TestContext, answers: Answer[], silenceMs = 60_000) {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url} ${request.headers.range ?? ""}`.trim());
    request.resume().on("end", () => answers.shift()?.(response));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const flags = { "s3-endpoint": `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
  const settings = s3Settings("s3://b/p", { flags, env: KEYS });
  return { requests, store: new S3Store(settings, { tries: 3, pauseMs: 1, silenceMs }) };
}

test("a failure is repeated only if it may pass, and only so often", async (t) => {
  const slow = fails(503, "SlowDown");
  const moved = says(301, "", { location: "/elsewhere", "x-amz-bucket-region": "eu-west-1" });
  for (const [answers, problem, message] of [
    [[slow, slow, slow], "unavailable", /cannot write s3:..b.p.x: .*503 SlowDown: no\\x1b/],
    [[slow, fails(403, "AccessDenied")], "refused", /403 AccessDenied/],
    [[fails(507, "XMinioStorageFull")], "full", /destination is full/],
    [[fails(403, "QuotaExceeded")], "full", /destination is full/],
    [[moved], "refused", /region eu-west-1/],
  ] as const) {
    const { store, requests } = await scripted(t, [...answers]);
    await assert.rejects(store.put("x", bodyOf(1)), { problem, message });
    assert.equal(requests.length, answers.length);
  }
});

test("a server that is silent, before its answer or within it, costs a bounded time", async (t) => {
  const { store } = await scripted(t, [(response) => response.write("half")], 30);
  await assert.rejects(text(store.get("x")), /no answer for 30 ms/);
  await assert.rejects(store.put("x", bodyOf(1)), /no answer for 30 ms/);
});

test("a signal ends a request with its reason", async (t) => {
  const controller = new AbortController();
  const { store } = await scripted(t, [() => controller.abort(new Error("stop"))]);
  await assert.rejects(store.put("x", bodyOf(1), controller.signal), { message: "stop" });
});

test("an error behind the status 200 fails the upload, whose parts are removed", async (t) => {
  const root = "InitiateMultipartUploadResult";
  const begun = says(200, `<${root}><UploadId>u</UploadId></${root}>`);
  const answers = [begun, says(200), says(200), fails(200, "InvalidPart"), says(204)];
  const { store, requests } = await scripted(t, answers);
  await assert.rejects(store.put("x", bodyOf(8 * 1024 * 1024 + 1)), /InvalidPart/);
  assert.equal(requests.at(-1), "DELETE /b/p/x?uploadId=u");
});

test("a broken download goes on, also with a server that ignores ranges", async (t) => {
  const broken =
    (status: number, part: string): Answer =>
    (response) =>
      response.writeHead(status).write(part, () => response.socket!.end());
  const { store } = await scripted(t, [
    broken(200, "ab"),
    broken(200, "abcd"),
    says(200, "abcdef"),
  ]);
  assert.equal(await text(store.get("x")), "abcdef");
});

test("a page that is no list, or a list that goes in circles, is an error", async (t) => {
  const cursor = "<IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>";
  const page = says(200, `<ListBucketResult>${cursor}</ListBucketResult>`);
  const { store } = await scripted(t, [says(200, "<html></html>"), page, page]);
  await assert.rejects(Readable.from(store.list("")).toArray(), /not S3's ListBucketResult/);
  await assert.rejects(Readable.from(store.list("")).toArray(), /does not advance/);
});

test("deletions go singly where batches are unknown, and a refused one is named", async (t) => {
  const refused = "<DeleteResult><Error><Key>p/x</Key><Code>Locked</Code></Error></DeleteResult>";
  const answers = [fails(501, "NotImplemented"), says(204), says(200, refused)];
  const { store, requests } = await scripted(t, answers);
  await store.delete(["x"]);
  assert.equal(requests[1], "DELETE /b/p/x");
  await assert.rejects(store.delete(["x"]), /p\/x: Locked/);
});

test("flags and variables say where a bucket is", () => {
  const at = (url: string, env = {}, flags: StoreOptions["flags"] = {}): string =>
    s3Settings(url, { flags, env: { ...KEYS, ...env } }).bucketUrl;
  const both = { AWS_ENDPOINT_URL: "http://any.test", AWS_ENDPOINT_URL_S3: "http://s3.test/" };
  assert.equal(at("s3://b", { AWS_REGION: "eu-west-1" }), "https://b.s3.eu-west-1.amazonaws.com");
  assert.equal(at("s3://b.c"), "https://s3.us-east-1.amazonaws.com/b.c");
  assert.equal(at("s3://b", both), "http://s3.test/b");
  assert.equal(at("s3://b", both, { "s3-virtual-host": true }), "http://b.s3.test");
  assert.throws(() => at("s3://b", { AWS_ENDPOINT_URL: "s3.test:9000" }), /must be a URL/);
  assert.throws(() => at("s3://id:secret@b"), /^(?!.*secret).*without keys/);
  assert.throws(() => at("s3://b/../c"), /"\.\."/);
});

test("keys come from the variables or the named file, and from nowhere else", async () => {
  assert.throws(() => s3Settings("s3://b", { flags: {}, env: {} }), /AWS_ACCESS_KEY_ID is not set/);
  const profiles =
    "[default]\r\naws_access_key_id = a\r\naws_secret_access_key = b=\r\n[other]\r\n";
  const file = freshFile("keys", `\ufeff${profiles}aws_session_token = x`);
  const { credentials } = s3Settings("s3://b", {
    flags: { "s3-credentials-file": file },
    env: KEYS,
  });
  assert.deepEqual(await credentials(), { accessKeyId: "a", secretAccessKey: "b=" });
  writeFileSync(file, 'export AWS_ACCESS_KEY_ID="c"\nAWS_SECRET_ACCESS_KEY=d\nAWS_SESSION_TOKEN=e');
  assert.deepEqual(await credentials(), {
    accessKeyId: "c",
    secretAccessKey: "d",
    sessionToken: "e",
  });
});

test("fuzz: any text passes through XML, and any XML gives a text", () => {
  const parts = fc.constantFrom("<K>", "</K>", "&", "#", "x", "110000", "amp", "41", ";");
  const texts = fc.oneof(fc.string({ unit: "grapheme" }), fc.string({ unit: parts }));
  const property = fc.property(texts, (any) => {
    assert.equal(textOf(element("K", any), "K"), any);
    assert.ok(textOf(`<K>${any}`, "K").length <= any.length);
  });
  fc.assert(property, { numRuns: 500 });
  assert.equal(textOf("<K>&#x41;&#66;&quot;</K>", "K"), 'AB"');
});
