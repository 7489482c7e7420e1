/** The release's member under the kernel's limits of memory, which systemd sets. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import type { Tree } from "../../../tools/release/system.ts";
import { say } from "../../lib/cluster/command.ts";
import { CLOSED, KEY_BYTES, type LoadName, REFUSED } from "../../lib/clients/memory-loads.ts";
import type { Guest, Part } from "./guest.ts";
import type { LoadResult } from "./load.ts";
import { NEED_PACKAGE } from "./release.ts";

const MIB = 1024 * 1024;
/** A small limit is filled soonest. */
const LIMIT = "MemoryMax=64M";
/** No load gets this far under that limit. */
const COUNT_MAX = 1_000_000;
const LOG = "journalctl -o cat _SYSTEMD_INVOCATION_ID=$(systemctl show limited -P InvocationID)";

/** The program that makes the loads, and a Node.js for it. */
export function loadFiles(): Tree {
  const entryPoints = [join(import.meta.dirname, "load.ts")];
  const options = { bundle: true, platform: "node", format: "esm", write: false } as const;
  return {
    "root/load.mjs": buildSync({ entryPoints, ...options }).outputFiles[0]!.text,
    "root/node": { program: readFileSync(process.execPath) },
  };
}

/** Starts an empty member in a unit with these properties. */
async function start(guest: Guest, ...properties: string[]): Promise<void> {
  const flags = ["Type=notify", "LimitNOFILE=65536", ...properties].map((one) => `-p ${one}`);
  await guest.sh(`${NEED_PACKAGE}
    systemd-run --unit limited ${flags.join(" ")} quord --data-dir /srv/limited`);
}

/** Fails unless the member has outlived the end of its load, whose sockets close all at once. */
async function stop(guest: Guest): Promise<void> {
  await guest.until("curl -fsS 127.0.0.1:2379/version");
  await guest.sh(`systemctl stop limited
    rm -rf /srv/limited /run/systemd/system.control/limited.service.d; systemctl daemon-reload`);
}

/** Resolves to the refusal that ended the load, or to "". The member must still answer a get. */
async function fill(guest: Guest, name: LoadName, countMax = COUNT_MAX): Promise<string> {
  const output = await guest.sh(`ulimit -n 65536; ./node load.mjs ${name} ${countMax}`);
  const { count, refusal, get } = JSON.parse(output) as LoadResult;
  assert.equal(get, "");
  say(`memory: ${count} ${name} were accepted`);
  return refusal;
}

/** Changes the limit of the running unit, and waits until the member has logged its new limit. */
async function resize(guest: Guest, limitMib: number): Promise<void> {
  await guest.sh(`systemctl set-property --runtime limited MemoryMax=${limitMib}M`);
  await guest.until(`${LOG} | grep 'limit has changed.*:${limitMib * MIB}'`);
}

function refuses(name: LoadName, refusal = REFUSED): Part[string] {
  return async (guest) => {
    await start(guest, LIMIT);
    assert.equal(await fill(guest, name), refusal);
    await stop(guest);
  };
}

export const MEMORY: Part = {
  "a member refuses keys before the kernel kills it": refuses("keys"),
  "so it does with connections, whose sockets the kernel counts too": refuses(
    "connections",
    CLOSED,
  ),
  "so it does with watches": refuses("watches"),
  "so it does with leases": refuses("leases"),

  async "a member follows a limit that is set while it runs, and then raised"(guest) {
    await start(guest);
    await resize(guest, 64);
    assert.equal(await fill(guest, "keys"), REFUSED);
    await resize(guest, 128);
    assert.equal(await fill(guest, "keys", (16 * MIB) / KEY_BYTES), "");
    await stop(guest);
  },

  async "a member refuses at a heap limit that the user has set, and advises a restart"(guest) {
    await start(guest, "Environment=QUORD_NODE_OPTIONS=--max-old-space-size=48");
    assert.equal(await fill(guest, "leased-keys"), REFUSED);
    await guest.until(`${LOG} | grep 'restart the member with a larger --max-old-space-size'`);
    await stop(guest);
  },
};
