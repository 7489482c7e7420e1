import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { errorNames, fail } from "../../../src/wire/proto/index.ts";
import { ROOT } from "../../lib/binaries.ts";

/**
 * The file in src/ that writes each message, by a part of it, unless it is an error of the API.
 * A search of all files would also find the advice that only recognizes a message.
 */
const WRITERS: Readonly<Record<string, string>> = {
  "connection refused": "common/base/system-error.ts",
  "unknown authority": "wire/x509/verify.ts",
  "is valid for": "wire/x509/hosts.ts",
  "has expired": "wire/x509/verify.ts",
  "first record": "wire/tls/text.ts",
  too_many_pings: "wire/http2/frame-handler.ts",
  "larger than max": "wire/grpc/grpc-call.ts",
  "apply request": "consensus/member/checks/request-log.ts",
  fdatasync: "server/data-dir/log-messages.ts",
  heartbeat: "consensus/member/leader/heartbeat-monitor.ts",
  ReadIndex: "consensus/member/reads/linearizable-reads.ts",
  "clock drift": "consensus/peer/prober.ts",
  "ID mismatch": "consensus/peer/compatibility.ts",
  bootstrapped: "state/cluster/directories.ts",
  unequal: "server/bootstrap/join.ts",
  "permanently removed": "consensus/peer/local.ts",
  "cannot lock": "storage/disk/lock.ts",
  shadowed: "server/config/flags.ts",
  damaged: "server/serve/damaged.ts",
};

const read = (...path: string[]): string => readFileSync(join(ROOT, ...path), "utf8");

function isWritten(message: string): boolean {
  if (errorNames.some((name) => fail(name).message === message)) return true;
  const file = Object.entries(WRITERS).find(([part]) => message.includes(part))?.[1];
  if (file === undefined) return false;
  const code = read("src", file).replaceAll(/^\s*(\/\/|\/?\*).*/gm, "");
  return code.replaceAll(/\$\{.*?\}/g, "…").includes(message);
}

test("the product still has each message of the page of symptoms", () => {
  const messages = read("docs/guides/symptoms.md").match(/(?<=^\| `)[^`]+/gm) ?? [];
  assert.ok(messages.length >= 25);
  assert.deepEqual(
    messages.filter((message) => !isWritten(message)),
    [],
  );
});
