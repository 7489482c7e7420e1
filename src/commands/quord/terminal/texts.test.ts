import assert from "node:assert/strict";
import { test } from "node:test";
import { colorsOf } from "../../../common/command-line/index.ts";
import { readableLine } from "../../../common/observe/index.ts";
import { makeConfig, parseFlags } from "../../../server/config/index.ts";
import { MemberEvents } from "./events.ts";
import { type Summary, summaryText, unprotectedUrls } from "./summary.ts";

const NO_COLORS = colorsOf({}, {});

function summaryOf(url: string, ...more: string[]): Summary {
  const flags = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, ...more];
  return { config: makeConfig(parseFlags(flags, {})), isAuthEnabled: false, quordctl: "quordctl" };
}

test("a port is unprotected if other machines need neither a password nor a certificate", () => {
  const [plain, tls] = ["http://0.0.0.0:1", "https://0.0.0.0:1"];
  assert.deepEqual(unprotectedUrls(summaryOf("http://127.0.0.1:1")), []);
  assert.deepEqual(unprotectedUrls(summaryOf(tls)), [tls]);
  assert.deepEqual(unprotectedUrls(summaryOf(tls, "--trusted-ca-file=ca")), []);
  assert.deepEqual(unprotectedUrls(summaryOf(plain, "--client-cert-auth")), [plain]);
  const openToPeers = summaryOf(plain, "--listen-peer-urls=http://0.0.0.0:2");
  assert.deepEqual(unprotectedUrls({ ...openToPeers, isAuthEnabled: true }), ["http://0.0.0.0:2"]);
});

test("the summary names a port without TLS, and the credentials that a client needs", () => {
  const summary = summaryOf("https://127.0.0.1:1", "--client-cert-auth");
  const text = summaryText({ ...summary, isAuthEnabled: true }, NO_COLORS);
  assert.match(text, /TLS except on \S+:2380, clients need a certificate, authentication is on/);
  assert.match(text, /--cacert CA_FILE --cert CERT_FILE --key KEY_FILE --user USER put/);
});

test("an unreachable peer is reported once a minute, and at once after it was back", () => {
  const events = new MemberEvents();
  const fields = { "remote-peer-id": "b", "remote-peer-urls": ["URL"] };
  const take = (level: string, message: string, ms: number): string | undefined =>
    events.take({ level, message, fields }, ms)?.message;
  const probe = (ms: number): unknown => take("warn", "prober detected unhealthy status", ms);
  const warning = "the member at URL is unreachable";
  take("info", "added remote peer", 0);
  assert.deepEqual([0, 59_999, 60_000].map(probe), [warning, undefined, warning]);
  assert.equal(take("info", "peer became active", 60_001), "the member at URL is reachable");
  assert.equal(probe(60_002), warning);
});

test("an unknown entry keeps its fields, its advice and the stack of its error", () => {
  const fields = { error: new TypeError("bug"), id: 255n, advice: "call for help" };
  const entry = { level: "fatal", message: "it broke", fields, stack: "f\n\ta.ts:1" };
  const line = readableLine(new MemberEvents().take(entry, 0)!, NO_COLORS);
  const withoutTime = line.replace(/^[\d :-]+/, "");
  assert.equal(withoutTime, "Error: It broke: bug (id: ff).\n  Call for help.\n  f at a.ts:1\n");
});
