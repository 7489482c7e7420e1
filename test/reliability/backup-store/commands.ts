/**
 * Follows the guide to backups with real commands, a cluster with TLS and users, and an encrypted
 * bucket.
 */
import assert from "node:assert/strict";
import { ctlProgram, type Kind, serverProgram, utlProgram } from "../../lib/binaries.ts";
import { Daemon } from "../../lib/daemon.ts";
import { Pki } from "../../lib/pki.ts";
import { freePort, freshDir, run, spawnMember } from "../../lib/processes.ts";
import type { Relay } from "./relay.ts";

export interface Bucket {
  /** `NAME=value` for the endpoint, the region and the keys. */
  readonly variables: readonly string[];
  readonly keyFile: string;
  readonly relay: Relay;
}

const PATIENT = ["--dial-timeout=25s", "--command-timeout=25s"];

async function output(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run("env", words);
  assert.equal(code, 0, `${words.join(" ")}\n${stderr}`);
  return stdout;
}

const etcdctl = (...words: readonly string[]): Promise<string> =>
  output(ctlProgram("etcd"), ...PATIENT, ...words);

/** Resolves with the member, and the flags with which root calls it. */
async function startGuarded(kind: Kind): Promise<{ stop(): Promise<unknown>; flags: string[] }> {
  const pki = new Pki();
  pki.issue("server");
  pki.issue("client");
  const url = `https://127.0.0.1:${await freePort()}`;
  const urls = [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`];
  const member = await spawnMember(kind, { flags: [...urls, ...pki.serverFlags("server")] });
  const flags = [`--endpoints=${url}`, ...pki.clientFlags("client")];
  for (const line of ["user add root:secret", "user grant-role root root", "auth enable"]) {
    await etcdctl(...flags, ...line.split(" "));
  }
  return { stop: member.stop, flags: [...flags, "--user=root:secret"] };
}

/**
 * Backs up a member while the bucket goes away and comes back, and restores the backup for etcd. A
 * backup of etcd consists of its snapshot, so it has only the first value that was written.
 */
export async function backUpAndRestore(kind: Kind, bucket: Bucket): Promise<void> {
  const { variables, keyFile, relay } = bucket;
  const { stop, flags } = await startGuarded(kind);
  const place = [`s3://backups/commands-${kind}`, `--encryption-key-file=${keyFile}`];
  const put = (value: string) => etcdctl(...flags, "put", "a", value);
  const utl = (...words: string[]) => output(...variables, utlProgram("quord"), "backup", ...words);
  const holds = (value: string) => async () =>
    (await utl("get", ...place, "a").catch(() => "")).includes(value);
  // These values do not compress, so the snapshot is uploaded in parts.
  for (let i = 0; i < 10; i++) {
    const command = [ctlProgram("etcd"), ...PATIENT, ...flags, "put", `large/${i}`];
    await output("sh", "-c", 'head -c 1000000 /dev/urandom | "$@"', "sh", ...command);
  }
  const large = await etcdctl(...flags, "get", "large/9", "-w", "json");
  await put("first");
  const program = [serverProgram("quord"), "backup", "--to", ...place, ...flags];
  const backup = await new Daemon("env", [...variables, ...program]).until(holds("first"));
  assert.ok(relay.requests.some((request) => request.includes("partNumber=2")));
  let refusals = 0;
  relay.fault = (request) => (request.startsWith("PUT") && ++refusals <= 3 ? "503" : undefined);
  await put("second");
  if (kind === "quord") await backup.until(holds("second"));
  else assert.match(backup.log, /snapshots/);
  await Promise.all([backup.stop("SIGKILL"), stop()]);
  await utl("verify", ...place);
  const dir = `${freshDir()}/data`;
  await utl("restore", ...place, `--data-dir=${dir}`);
  const restored = await spawnMember("etcd", { dir });
  const asRoot = [`--endpoints=${restored.endpoint}`, "--user=root:secret"];
  const value = await etcdctl(...asRoot, "get", "a", "--print-value-only");
  assert.equal(value, kind === "quord" ? "second\n" : "first\n");
  const copy = await etcdctl(...asRoot, "get", "large/9", "-w", "json");
  assert.ok(JSON.parse(copy).kvs[0].value === JSON.parse(large).kvs[0].value);
  await restored.stop();
}
