// Verdaccio has neither trusted publishers nor a scan, so these tests have mocks of them.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { writeTree } from "../release/system.ts";
import { escapedName, NPM_NAME } from "./npm-name.ts";
import { NpmPackage } from "./npm.ts";

process.env["NPM_REGISTRY"] = "https://127.0.0.1";
process.env["NPM_TOKEN"] = "";
process.env["ACTIONS_ID_TOKEN_REQUEST_URL"] = "https://127.0.0.1/identity?api-version=2";
process.env["ACTIONS_ID_TOKEN_REQUEST_TOKEN"] = "runner";

const tarball = join(writeTree({ tarball: "" }), "tarball");

function mockExchange(t: TestContext, status: number): void {
  t.mock.method(globalThis, "fetch", async (url: string, init: RequestInit) => {
    const login = new Headers(init.headers).get("authorization");
    const call = `${init.method ?? "GET"} ${url.replace("https://127.0.0.1", "")} ${login}`;
    switch (call) {
      case `GET /${escapedName(NPM_NAME)}?write=true null`:
        return Response.json({ versions: { "0.0.0": {} } });
      case "GET /identity?api-version=2&audience=npm%3A127.0.0.1 Bearer runner":
        return Response.json({ value: "workflow" });
      case `POST /-/npm/v1/oidc/token/exchange/package/${escapedName(NPM_NAME)} Bearer workflow`:
        return Response.json({}, { status });
      default:
        return assert.fail(call);
    }
  });
}

test("the empty version that reserves the name is not a release", async (t) => {
  const versions = { "0.0.0": {}, "10.0.0": {} };
  t.mock.method(globalThis, "fetch", async () => Response.json({ versions }));
  assert.deepEqual(await new NpmPackage(tarball).versions(), ["10.0.0"]);
});

test("a trusted publisher needs no token", async (t) => {
  mockExchange(t, 201);
  await new NpmPackage(tarball).check();
});

test("a workflow that npm does not trust is refused before any upload", async (t) => {
  mockExchange(t, 404);
  await assert.rejects(new NpmPackage(tarball).check(), /trusted publisher.*\n.*: 404/);
});

test("a second run takes a version that npm still scans as uploaded, but no other refusal", async () => {
  const upload = (refusal: string): Promise<void> => {
    const program = Buffer.from(`#!/bin/sh\necho '${refusal}' >&2; exit 1`);
    process.env["PATH"] = writeTree({ npm: { program } });
    return new NpmPackage(tarball).upload({ isLatest: true });
  };
  await upload('409 Conflict - Cannot publish over previously staged version "1.0.0".');
  await assert.rejects(upload("403 OIDC permission denied for this action"), /permission denied/);
});
