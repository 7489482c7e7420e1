import assert from "node:assert/strict";
import { test } from "node:test";
import type { Examination, ExaminedMember } from "../examine.ts";
import { sentenceOnHolder, shares } from "./shares.ts";

function member(holder: string, amount: number, refusals: number, name = "space"): ExaminedMember {
  const resources = [
    { name, used: 900, limit: 1024, holdings: [{ holder, amount, refusals }] },
    { name: "leases", used: 5, limit: 0, holdings: [{ holder, amount: 5, refusals: 0 }] },
  ];
  return {
    id: 1n,
    name: "",
    endpoint: "",
    isLearner: false,
    peerUrls: [],
    certificates: [],
    resources,
  };
}

const of = (...members: ExaminedMember[]): Examination => ({
  members,
  nowMs: 0,
  failedEndpoints: [],
  ownCertificates: [],
});

test("a holder has one finding, with its largest amount and the refusals of all members", () => {
  const findings = shares(
    of(member("user a", 700, 2), member("user a", 800, 1), member("user b", 9, 0)),
  );
  assert.deepEqual(
    findings.map(({ title }) => title),
    ['The share of space is used up for user "a"'],
  );
  assert.match(findings[0]!.detail, /800 B of 1 KiB, with 5 leases, .* 3 requests/);
});

test("refused watches are not blamed on a share, which need not apply", () => {
  const [finding] = shares(of(member("host ::1", 800, 1, "watches")));
  assert.equal(finding!.title, "Memory is too short for more watches of host ::1");
});

test("a name makes neither a command nor a control sequence", () => {
  const [{ title = "", detail = "" } = {}] = shares(of(member("user `rm`\u001b", 1, 1)));
  for (const text of [title, detail]) assert.ok(text.includes(String.raw`"\x60rm\x60\x1b"`), text);
});

test("a full database is blamed only on a holder that has much of it", () => {
  assert.match(sentenceOnHolder([member("host ::1", 800, 0)]), /host ::1 holds .* 5 leases/);
  assert.equal(sentenceOnHolder([member("host ::1", 80, 0)]), "");
});
