/** `doctor` and the certificates that a member's client port does not show. */
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import { test } from "node:test";
import type { Diagnosis } from "../../src/client/doctor/index.ts";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { serverProgram } from "../lib/binaries.ts";
import { Daemon } from "../lib/daemon.ts";
import { Pki } from "../lib/pki.ts";
import { freePortPair, freshDir } from "../lib/processes.ts";
import { eventually } from "../lib/until.ts";

test("doctor fails while a peer certificate or its authority is not valid", async (t) => {
  const [pki, port] = [new Pki(), await freePortPair()];
  const [client, peer] = [`http://127.0.0.1:${port}`, `https://127.0.0.1:${port + 1}`];
  const validities = { old: [2020, 2021], early: [2110, 2111] } as const;
  for (const [name, years] of Object.entries(validities)) {
    pki.issue(name, { years });
    pki.issue(`${name}-ca`, { years, isAuthority: true });
  }
  pki.issue("valid");
  const install = (leaf: string, authority: string): void => {
    for (const ending of [".crt", ".key"])
      copyFileSync(pki.path(leaf + ending), pki.path(`peer${ending}`));
    copyFileSync(pki.path(`${authority}.crt`), pki.path("trusted.crt"));
  };
  install("valid", "ca");
  const member = new Daemon(serverProgram("quord"), [
    `--data-dir=${freshDir()}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
    `--peer-cert-file=${pki.path("peer.crt")}`,
    `--peer-key-file=${pki.path("peer.key")}`,
    `--peer-trusted-ca-file=${pki.path("trusted.crt")}`,
  ]);
  t.after(() => member.stop("SIGKILL"));
  for (const [leaf, authority, expected] of [
    ["old", "ca", /^2 .*peer.crt of default has expired$/],
    ["early", "ca", /^2 .*peer.crt of default is not valid yet$/],
    ["valid", "old-ca", /^2 .*trusted.crt of default has expired$/],
    ["valid", "early-ca", /^2 .*trusted.crt of default is not valid yet$/],
    ["valid", "ca", /^[01] $/],
  ] as const) {
    install(leaf, authority);
    await eventually(async () => {
      const { status, out } = await runCtl([`--endpoints=${client}`, "doctor", "-w", "json"]);
      const { findings } = JSON.parse(String(out)) as Diagnosis;
      const titles = findings.flatMap(({ check, title }) => (check === "certificate" ? title : []));
      assert.match(`${status} ${titles}`, expected);
    });
  }
});
