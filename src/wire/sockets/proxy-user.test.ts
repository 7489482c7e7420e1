import assert from "node:assert/strict";
import { test } from "node:test";
import { type Proxy, proxyFor, proxyHeaders } from "./proxy.ts";

const proxyOf = (user: string): Proxy | undefined =>
  proxyFor({ scheme: "https", host: "db.test", port: 2379 }, { HTTPS_PROXY: `http://${user}@a` });

test("a % without two hex digits makes the variable malformed, so that it is ignored as in Go", () => {
  for (const user of ["u:50%", "u:%4", "u:%zz", "%:p"]) assert.equal(proxyOf(user), undefined);
});

test("an escape in a password stands for a byte, which need not be UTF-8", () => {
  const sent = (user: string): string => {
    const field = proxyHeaders(proxyOf(user)!)["Proxy-Authorization"]!;
    return Buffer.from(field.slice("Basic ".length), "base64").toString("hex");
  };
  assert.deepEqual(["u:%ff", "u:%C3%A9", "u:%2541"].map(sent), [
    "753aff",
    "753ac3a9",
    "753a253431",
  ]);
  assert.equal(sent("u:é"), "753ac3a9");
});
