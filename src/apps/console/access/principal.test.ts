import assert from "node:assert/strict";
import { test } from "node:test";
import { Pki } from "../../../../test/lib/pki.ts";
import { waitForChecks } from "../../../common/files/testkit.ts";
import { followTlsFiles } from "../../../wire/tls/index.ts";
import { operatorClient } from "./connection.ts";
import { Principal } from "./principal.ts";

test("the pages of members are fetched with a renewed certificate, without a new dial", async (t) => {
  waitForChecks(t);
  const pki = new Pki();
  pki.issue("own");
  const files = { caFile: "", certFile: pki.path("own.crt"), keyFile: pki.path("own.key") };
  const connection = { endpoints: ["unix://none"], tls: followTlsFiles(files, (texts) => texts) };
  const principal = new Principal(operatorClient(connection), undefined, connection);
  principal.close();
  const before = await principal.tls();
  pki.issue("own");
  assert.notEqual((await principal.tls())!.certificate, before!.certificate);
});
