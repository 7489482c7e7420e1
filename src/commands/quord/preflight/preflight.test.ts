import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { createServer, type RequestListener } from "node:http";
import { createServer as createTlsServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freePort, freshDir, spawnMember, startMember } from "../../../../test/lib/processes.ts";
import { selfSign } from "../../../wire/x509/index.ts";
import { preflight } from "./main.ts";

/** The exit status, then the report. */
async function check(flags: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<string> {
  let text = "";
  const status = await preflight(
    [`--data-dir=${freshDir()}`, ...flags],
    env,
    (part) => (text += part),
  );
  return `${status} ${text}`;
}

const certificate = (until: string): { cert: string; key: string } =>
  selfSign({ hosts: ["127.0.0.1"], from: new Date("2020"), until: new Date(until) });

/** The flags to join a cluster whose only member reports this version. */
async function joining(t: TestContext, version: string, scheme = "http"): Promise<string[]> {
  const answer: RequestListener = (_, response) =>
    response.end(JSON.stringify({ etcdserver: `${version}.9`, etcdcluster: `${version}.0` }));
  const server =
    scheme === "http" ? createServer(answer) : createTlsServer(certificate("2120"), answer);
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const old = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return [
    "--initial-cluster-state=existing",
    `--initial-cluster=default=http://localhost:2380,old=${old}`,
  ];
}

test("old settings are named, and a refused one does not hide the other checks", async () => {
  assert.match(
    await check(["--experimental-initial-corrupt-check"]),
    /^0 .*note .*InitialCorruptCheck/s,
  );
  assert.match(
    await check(["--proxy=on"], { ETCD_ENABLE_V2: "true" }),
    /^1 .*stop +--proxy.*note +ETCD_ENABLE_V2.*\ndirectory\n/s,
  );
  assert.match(await check(["--bogus"]), /^1 .*stop .*-bogus/s);
  assert.match(await check(["--help"]), /^0 Usage/);
});

test("kubeadm's flags are to be kept while etcd 3.5 may take over again", async () => {
  assert.match(
    await check(["--experimental-initial-corrupt-check", "--max-cluster-version=3.5"]),
    /note .*keep it while you may move back/,
  );
});

test("a restore that is not finished is a stop", async () => {
  const dir = freshDir();
  mkdirSync(join(dir, ".restoring/.unfinished"), { recursive: true });
  assert.match(await check([`--data-dir=${dir}`]), /^1 .*stop +the restore into .* not finished/s);
});

test("no directory, log or certificate is made", async () => {
  const dir = freshDir();
  const flags = [
    `--data-dir=${dir}/data`,
    `--log-outputs=${dir}/log`,
    "--auto-tls",
    "--peer-auto-tls",
  ];
  assert.match(await check(flags), /^0 .*has no data/s);
  assert.deepEqual(readdirSync(dir), []);
});

test("a certificate that is missing, expired or not the key's is a stop", async () => {
  const dir = freshDir();
  const https = [
    "--listen-client-urls=https://127.0.0.1:1",
    "--advertise-client-urls=https://127.0.0.1:1",
  ];
  const withFiles = ({ cert, key }: { cert: string; key: string }): Promise<string> => {
    writeFileSync(join(dir, "cert"), cert);
    writeFileSync(join(dir, "key"), key);
    return check([...https, `--cert-file=${dir}/cert`, `--key-file=${dir}/key`]);
  };
  const [good, expired] = [certificate("2120"), certificate("2021")];
  assert.match(await withFiles(good), /^0 /);
  assert.match(await withFiles(expired), /^1 .*stop +clients: renew/s);
  assert.match(await withFiles({ ...good, key: expired.key }), /^1 .*does not match/s);
  assert.match(await check(https), /^1 .*needs a certificate/s);
});

test("the cluster's version decides whether a member may join, and with which hold", async (t) => {
  const hold = "--max-cluster-version=3.5";
  assert.match(await check(await joining(t, "3.4")), /^1 .*stop .*3\.4\.9/s);
  assert.match(await check(await joining(t, "3.5")), /^0 .*note +set --max-cluster-version=3\.5/s);
  assert.match(await check([...(await joining(t, "3.5")), hold]), /^0 .*stays at version 3\.5/s);
  assert.match(await check([...(await joining(t, "3.6")), hold]), /^1 .*cannot lower/s);
});

test("a new member that knows no other cannot join", async () => {
  assert.match(await check(["--initial-cluster-state=existing"]), /^1 .*stop +a new member/s);
});

test("a failed handshake with a member is a stop", async (t) => {
  const flags = await joining(t, "3.5", "https");
  assert.match(await check(flags), /^1 .*stop +member old .*check the peer certificates/s);
  assert.match(await check([...flags, "--peer-auto-tls"]), /^0 /);
});

test("a running member must not stop while the majority needs it; files stay as they are", async (t) => {
  const peers = [await freePort(), await freePort(), await freePort()];
  const flags = [`--initial-cluster=${peers.map((port, i) => `m${i}=http://127.0.0.1:${port}`)}`];
  const members = await Promise.all(
    peers.map(async (peer, i) =>
      spawnMember("quord", { name: `m${i}`, flags, ports: { peer, client: await freePort() } }),
    ),
  );
  t.after(() => Promise.all(members.map((member) => member.kill())));
  await Promise.all(members.map((member) => member.serving()));
  const { dir } = members[0]!;
  const checkFirst = (): Promise<string> => check([`--data-dir=${dir}`]);
  assert.match(await checkFirst(), /^0 .*ok +member m2/s);
  await members[2]!.kill();
  assert.match(await checkFirst(), /^1 .*stop +only 2 of 3 voters/s);

  await members[0]!.kill();
  const files = (): string[] =>
    readdirSync(dir, { recursive: true, encoding: "utf8" }).map(
      (name) => `${name} ${statSync(join(dir, name)).ctimeMs}`,
    );
  const before = files();
  assert.match(await checkFirst(), /^0 /);
  assert.deepEqual(files(), before);
  const withoutLog = [`--data-dir=${dir}`, `--wal-dir=${freshDir()}`];
  assert.match(await check(withoutLog), /^1 .*stop .* is ahead of the log.*--wal-dir is wrong/s);
  writeFileSync(join(dir, "member/snap/db"), "damaged".repeat(4096));
  assert.match(await checkFirst(), /^1 .*directory\n +stop/s);
});

test("with users, the clients that etcd's newer checks break are named", async (t) => {
  const member = await startMember("quord", { flags: ["--bcrypt-cost=4"] });
  t.after(() => member.kill());
  const flags = [`--data-dir=${member.dir}`];
  assert.doesNotMatch(await check(flags), /Patroni/);
  const post = (path: string, body: object): Promise<Response> =>
    fetch(`http://${member.endpoint}/v3/auth/${path}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
  await post("user/add", { name: "root", password: "secret" });
  await post("user/grant", { user: "root", role: "root" });
  await post("enable", {});
  await member.stop();
  assert.match(await check(flags), /^0 .*clients\n +note .*Patroni(?!.*jetcd)/s);
  const key = join(freshDir(), "key");
  writeFileSync(key, "secret");
  const jwt = `--auth-token=jwt,sign-method=HS256,priv-key=${key}`;
  assert.match(await check([...flags, jwt]), /^0 .*note +jetcd/s);
  assert.match(await check(await joining(t, "3.5")), /Patroni/);
});

test("a members file is read, and its line gives the URLs that are checked", async () => {
  const path = join(freshDir(), "members");
  const flags = ["--name=a", `--members-file=${path}`];
  assert.match(await check(flags), /^1 .*stop +the members file cannot be read/s);
  writeFileSync(path, "a=https://127.0.0.1:2\n");
  assert.match(await check(flags), /^1 .*stop +peers: https:\S+ needs a certificate/s);
  writeFileSync(path, "a=http://127.0.0.1:2\n");
  assert.match(await check(flags), /^0 .*would follow the members file/s);
});
