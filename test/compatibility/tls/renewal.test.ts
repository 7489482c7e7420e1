import { spawn } from "node:child_process";
import { test } from "node:test";
import { connect } from "../../../src/client/sdk/index.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { Pki } from "../../lib/pki.ts";
import { freePort, freshDir, startMember } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";

test("a running watch connects again with renewed certificates and authorities", async (t) => {
  const pki = new Pki();
  pki.issue("both");
  const url = `https://127.0.0.1:${await freePort()}`;
  const ports = { client: await freePort(), peer: await freePort() };
  const listen = `--listen-client-urls=http://127.0.0.1:${ports.client},${url}`;
  const options = {
    ports,
    flags: [listen, `--data-dir=${freshDir()}`, ...pki.serverFlags("both")],
  };
  let member = await startMember("quord", options);
  const command = ["watch", "k", "--rev=1", `--endpoints=${url}`, "--dial-timeout=1m"];
  const watch = spawn(ctlProgram("quord"), [...command, ...pki.clientFlags("both")]);
  t.after(() => member.kill().then(() => watch.kill()));
  let seen = "";
  watch.stdout.on("data", (bytes) => (seen += bytes));
  const expectEvent = async (value: string): Promise<void> => {
    const client = connect({ endpoints: member.endpoint });
    await client.put("k", value).finally(() => client.close());
    await until(() => seen.includes(value));
  };
  await expectEvent("before");
  pki.issue("ca", { isAuthority: true });
  pki.issue("both");
  await member.kill();
  member = await startMember("quord", options);
  await expectEvent("after");
});
