import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { type Answer, fails, listing, says, scripted, storeAt, takes, zeros } from "./testkit.ts";

/** An object of two parts. */
const LARGE = 8 * 1024 * 1024 + 1;

const result = (root: string, content = ""): Answer => says(200, `<${root}>${content}</${root}>`);
const begun = result("InitiateMultipartUploadResult", "<UploadId>u</UploadId>");
const completed = result("CompleteMultipartUploadResult", "<ETag>1-2</ETag>");
const gives = (bytes: number, fill = 0): Answer => says(200, Buffer.alloc(bytes, fill));
const lost: Answer = (response) => response.destroy();
const otherEtag = says(200, "", { etag: `"${"5f".repeat(16)}"` });
const underKms = says(200, "", { etag: '"5f"', "x-amz-server-side-encryption": "aws:kms" });
const methodsOf = (requests: string[]): string =>
  requests.map((one) => one.split(" ")[0]).join(" ");

test("each upload and part has Content-MD5, which a bucket with Object Lock demands", async (t) => {
  const answers = [takes, begun, takes, takes, completed, listing({ x: LARGE })];
  const { store, requests, headers } = await scripted(t, answers);
  await store.put("x", zeros(1));
  await store.put("x", zeros(LARGE));
  assert.equal(methodsOf(requests), "PUT POST PUT PUT POST GET");
  const md5 = (bytes: number) => createHash("md5").update(Buffer.alloc(bytes)).digest("base64");
  const sent = [0, 2, 3].map((i) => headers[i]!["content-md5"]);
  assert.deepEqual(sent, [1, LARGE - 1, 1].map(md5));
});

test("a confirmation without the MD5 counts only if the object is there", async (t) => {
  for (const [answers, message] of [
    [[says(200), fails(404, "NoSuchKey")], /confirmed the upload, but does not have the object/],
    [[underKms, fails(404, "NoSuchKey")], /does not have the object/],
    [[underKms, gives(3, 1)], /has other bytes/],
    [[otherEtag, gives(2)], /has other bytes/],
    [[otherEtag, gives(4)], /has other bytes/],
    [[otherEtag, gives(3, 1)], /has other bytes/],
  ] as const) {
    const { store } = await scripted(t, [...answers]);
    await assert.rejects(store.put("x", zeros(3)), { problem: "unavailable", message });
  }
});

test("a server whose answers have no MD5 costs one download (libcloud#1401)", async (t) => {
  for (const answer of [otherEtag, underKms, says(200)]) {
    const { store, requests } = await scripted(t, [answer, gives(1), answer, answer]);
    for (let i = 0; i < 3; i++) await store.put("x", zeros(1));
    assert.equal(methodsOf(requests), "PUT GET PUT PUT");
  }
});

test("a server that changes its kind of answer has to prove the upload again", async (t) => {
  const kinds = [otherEtag, says(200)];
  for (const [before, between, after] of [
    ...kinds.map((kind) => [kind, takes, kind]),
    [otherEtag, otherEtag, says(200)],
    [says(200), says(200), otherEtag],
  ]) {
    const { store } = await scripted(t, [before!, gives(1), between!, after!, gives(1, 1)]);
    for (let i = 0; i < 2; i++) await store.put("x", zeros(1));
    await assert.rejects(store.put("x", zeros(1)), /has other bytes/);
  }
});

test("an object in parts counts only if all of it is there", async (t) => {
  const page = says(200, "<html>Sign in</html>");
  for (const [answers, message] of [
    [[takes, takes, completed, listing({}), fails(404, "NoSuchKey")], /does not have the object/],
    [[takes, takes, completed, listing({ x: 1 }), gives(1)], /has other bytes/],
    [[takes, otherEtag, completed, gives(LARGE, 1)], /has other bytes/],
    [[takes, page, page, page], /not S3's/],
    [[takes, takes, page, page, page], /not S3's/],
    [[takes, takes, fails(404, "NoSuchUpload"), gives(LARGE, 1)], /NoSuchUpload/],
    [[takes, fails(404, "NoSuchUpload")], /NoSuchUpload/],
    [[takes, takes, fails(404, "NoSuchUpload"), fails(404, "NoSuchKey")], /NoSuchUpload/],
  ] as const) {
    const { store } = await scripted(t, [begun, ...answers, says(204)]);
    await assert.rejects(store.put("x", zeros(LARGE)), { problem: "unavailable", message });
  }
});

test("an error after the status 200 fails the upload, whose parts are removed", async (t) => {
  const end = [fails(200, "InvalidPart"), fails(404, "NoSuchKey"), says(204)];
  const { store, requests } = await scripted(t, [begun, takes, takes, ...end]);
  await assert.rejects(store.put("x", zeros(LARGE)), /InvalidPart/);
  assert.equal(requests.at(-1), "DELETE /b/p/x?uploadId=u");
});

test("an upload counts although the answers to its last part and its end are lost", async (t) => {
  const answers = [begun, takes, lost, takes, lost, fails(404, "NoSuchUpload"), gives(LARGE)];
  const { store } = await scripted(t, answers);
  await store.put("x", zeros(LARGE));
  assert.deepEqual(answers, []);
});

test("a lost answer does no harm where objects cannot be overwritten", async (t) => {
  const locked = fails(403, "RetentionPolicyNotMet");
  const { store } = await scripted(t, [lost, locked, gives(1), lost, locked, gives(1, 1)]);
  await store.put("x", zeros(1));
  await assert.rejects(store.put("x", zeros(1)), /403 RetentionPolicyNotMet/);
});

test("encryption at the server is asked for where an object begins, not in its parts", async (t) => {
  const answers = [takes, begun, takes, takes, completed, listing({ x: LARGE })];
  const { store, headers } = await scripted(t, answers, { flags: { "s3-sse-kms-key-id": "k" } });
  await store.put("x", zeros(1));
  await store.put("x", zeros(LARGE));
  const header = "x-amz-server-side-encryption";
  const asked = headers.map((one) => [one[header], one[`${header}-aws-kms-key-id`]].join(""));
  assert.deepEqual(asked, ["aws:kmsk", "aws:kmsk", "", "", "", ""]);
  assert.match(headers[0]!.authorization!, new RegExp(`SignedHeaders=.*${header}`));
  const at = (flags: object) => () => storeAt("http://127.0.0.1", { flags });
  assert.throws(at({ "s3-sse": "kms" }), /must be AES256, aws:kms or/);
  assert.throws(at({ "s3-sse": "AES256", "s3-sse-kms-key-id": "k" }), /needs --s3-sse aws:kms/);
});

test("the answers to an upload in parts may have any root, as rclone's do", async (t) => {
  for (const [first, last] of [
    ["InitiateMultipartUpload", "CompleteMultipartUpload"],
    ["answer", "answer"],
  ] as const) {
    const [start, end] = [result(first, "<UploadId>u</UploadId>"), result(last, "<ETag>1</ETag>")];
    const { store, requests } = await scripted(t, [
      start,
      takes,
      takes,
      end,
      listing({ x: LARGE }),
    ]);
    await store.put("x", zeros(LARGE));
    assert.equal(requests[3], "POST /b/p/x?uploadId=u");
  }
});

test("no part is sent without the id of an upload", async (t) => {
  const { store, requests } = await scripted(t, [result("InitiateMultipartUploadResult")]);
  await assert.rejects(store.put("x", zeros(LARGE)), /not S3's/);
  assert.equal(requests.length, 1);
});
