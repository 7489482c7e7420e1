import assert from "node:assert/strict";
import { test } from "node:test";
import { explainFailure } from "./failures.ts";

test("the command for a second server never opens data without the flags that protect it", () => {
  const advice = (flags: Record<string, string>): string =>
    explainFailure(
      "listen tcp 127.0.0.1:2379: bind: address already in use",
      new Map(Object.entries({ "data-dir": "live", ...flags })),
    ).join("\n");
  assert.match(advice({}), /--data-dir live /);
  assert.match(advice({ certs: "certs" }), /--data-dir port12379\.etcd /);
  assert.match(advice({ "client-cert-auth": "true" }), /--data-dir port12379\.etcd /);
});

test("an unknown flag's address may be a URL", () => {
  const argv = ["--addr", "http://127.0.0.1:7000"];
  const advice = explainFailure("flag provided but not defined: -addr", new Map(), argv);
  assert.match(advice.join("\n"), /--listen-client-urls http:\/\/127\.0\.0\.1:7000 /);
});
