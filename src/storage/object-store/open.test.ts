import assert from "node:assert/strict";
import { resolve } from "node:path";
import { test } from "node:test";
import { openStore, type StoreOptions } from "./open.ts";
import { KEYS } from "./testkit.ts";

const urlOf = (text: string, flags: StoreOptions["flags"] = {}): string =>
  openStore(text, { flags, env: KEYS }).url;

test("a destination that looks remote is refused, with the right spelling", () => {
  const buckets = "s3:b s3:/b S3:b/p s3//b s3a://b gs://b https://s3.test/b arn:aws:s3:::b";
  for (const text of buckets.split(" ")) {
    const message = /looks like a bucket: write s3:\/\/bucket\/prefix.* put \.\/ before it/;
    assert.throws(() => urlOf(text), { problem: "refused", message });
  }
  const machines = "me@host:/dir host:dir [::1]:/dir sftp://host/d //nas.test/d \\\\nas\\d b2:b:p";
  for (const text of [...machines.split(" "), " s3://b"]) {
    assert.throws(() => urlOf(text), /looks like another machine: mount .* put \.\/ before it/);
  }
  for (const text of ["", "file://host/path"]) assert.throws(() => urlOf(text), /is not a path/);
});

test("the refusal of a destination shows no password", () => {
  for (const text of ["https://id:secret@h/b", "https://id:a/secret@h/b", "me:secret@h:/d"]) {
    assert.throws(() => urlOf(text), /^(?!.*secret).*@h/);
  }
});

test("a time in the name of a folder is not the end of a machine's name", () => {
  for (const text of ["10:05", "prod-2026-03-01T10:05:00+01:00", "prod_9:05/a", "Mar 1 10:05:59"]) {
    assert.equal(urlOf(text), resolve(text));
  }
  for (const text of ["nas01:22/d", "10.0.0.15:22/d", "s3-1:9000/b", "nas:10:05", "nas-10:/d"]) {
    assert.throws(() => urlOf(text), /looks like another machine/);
  }
});

test("a path with the flags of S3 is refused", () => {
  const endpoint = { "s3-endpoint": "http://127.0.0.1:9000" };
  for (const text of ["b/p", "/b/p", "./b"]) {
    assert.throws(() => urlOf(text, endpoint), /local folder, but --s3-endpoint is for S3/);
  }
  assert.throws(() => urlOf("b/p", { "s3-region": "eu" }), /--s3-region is for S3/);
  assert.equal(urlOf("/b/p", { "s3-region": "eu" }), "/b/p");
  assert.equal(urlOf("file:///b/p", endpoint), "/b/p");
});

test("any folder can be named, and the scheme may be in capitals", () => {
  for (const text of ["./s3:b", "/srv/me@host:/d", "daily/10:05", "s3", "//tmp/b"]) {
    assert.equal(urlOf(text), resolve(text));
  }
  assert.equal(urlOf("S3://b/p"), "s3://b/p");
});
