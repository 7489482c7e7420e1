/** The compose file, as docker-compose reads it. No container runs. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { QUORD_VERSION } from "../../../src/common/command-line/version.ts";
import { ROOT } from "../../lib/binaries.ts";
import { say } from "../../lib/cluster/command.ts";
import { needProgram } from "../../lib/system-programs.ts";

const FOLDER = join(ROOT, "deploy/compose");

interface Service {
  readonly image: string;
  readonly command: readonly string[];
  readonly healthcheck?: { readonly test?: readonly string[] };
  readonly environment?: Readonly<Record<string, string>>;
}

export function checkCompose(): void {
  const options = { cwd: FOLDER, env: {}, encoding: "utf8", timeout: 120_000 } as const;
  const config = execFileSync(needProgram("docker-compose"), ["config"], options);
  const { certs, ...members } = (parse(config) as { services: Record<string, Service> }).services;
  const lines = readFileSync(join(FOLDER, "members/members"), "utf8").trim().split("\n");
  assert.deepEqual(
    Object.entries(members).map(
      ([host, one]) => `${one.environment?.["ETCD_NAME"]}=https://${host}:2380`,
    ),
    lines,
  );
  for (const host of Object.keys(members)) assert.ok(certs!.command.includes(host), host);
  for (const { healthcheck } of Object.values(members))
    assert.deepEqual(healthcheck?.test, ["CMD", "/usr/local/bin/quordctl", "endpoint", "health"]);
  assert.equal(certs!.image, `quord:v${QUORD_VERSION}`);
  say("docker-compose accepts the file, and its services are the listed members");
}
