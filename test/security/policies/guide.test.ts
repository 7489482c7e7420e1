import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { connect, discover, register } from "../../../src/client/sdk/index.ts";
import { ROOT } from "../../lib/binaries.ts";
import { guideCommands } from "../../lib/manual/commands.ts";
import { freePort, freshDir, run, spawnMember } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

const guide = guideCommands("docs/guides/policies.md");
const { users } = guideCommands("docs/guides/security.md")("Users", ["users", "try"]);
const { teams } = guide("Three teams", ["teams"]);
const { policies } = guide("Limits", ["usage", "policies"]);
const { files } = guide("Settings files", ["files"]);

test("the teams of the guide register services and take locks, but only their own", async (t) => {
  const dir = freshDir();
  const ports = { client: await freePort(), peer: await freePort() };
  const [url, peerUrl] = [ports.client, ports.peer].map((port) => `https://127.0.0.1:${port}`);
  const type = async (commands: string): Promise<void> => {
    const start = `cd "$1"; export PATH="$2:$PATH" ETCDCTL_CERTS=certs ETCDCTL_ENDPOINTS=${url}
      export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s`;
    const args = ["-ec", `${start}\n${commands}`, "-", dir, join(ROOT, "bin")];
    const { code, stderr } = await run("bash", args, { timeoutMs: 300_000 });
    assert.equal(code, 0, stderr);
  };
  await type("quordutl certs m=127.0.0.1 --out certs");
  const member = await spawnMember("quord", {
    ports,
    flags: [
      `--certs=${dir}/certs`,
      `--listen-client-urls=${url}`,
      `--advertise-client-urls=${url}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=m=${peerUrl}`,
    ],
  });
  t.after(() => member.kill());
  await eventually(() => type("quordctl get any"));
  await type([users, teams, policies.replace("mode: warn\n", ""), files].join("\n"));

  for (const [team, other] of Object.entries({
    shop: "billing",
    billing: "search",
    search: "shop",
  })) {
    const [certFile, keyFile] = [`${dir}/certs/${team}.crt`, `${dir}/certs/${team}.key`];
    const tls = { caFile: `${dir}/certs/ca.crt`, certFile, keyFile };
    await using client = connect({ endpoints: url!, tls, timeoutMs: 60_000 });
    const address = "127.0.0.1:80";
    await register(client, team, address, { directory: true, ttl: 600 });
    assert.equal((await discover(client, team, { directory: true })).pick()?.address, address);
    await discover(client, other, { directory: true });
    for (let i = 0; i < 2; i++) await client.withLock(`locks/${team}/job`, async () => {});
    await assert.rejects(
      register(client, other, address, { directory: true }),
      /permission denied/,
    );
    await assert.rejects(client.lock(`locks/${other}/job`), /permission denied/);
  }
});
