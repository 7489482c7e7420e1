/**
 * Three members with TLS serve a real kube-apiserver. While its clients write and watch, the
 * members are upgraded one at a time to the archive of a release, and then the leader is killed.
 * No acknowledged write and no event may be lost. Delays are printed, and not judged.
 *
 *   npm run suite -- upgrade [DIR] [--from COMMIT]
 *
 * Without DIR it first makes a release from dist/. COMMIT is the last release by default.
 */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { HOST, releaseName } from "../../../tools/release/platforms.ts";
import { run } from "../../../tools/release/system.ts";
import { makeCertificates } from "../../compatibility/moving/certificates.ts";
import { call, Cluster, type Member } from "../../compatibility/moving/cluster.ts";
import { Kubernetes } from "../../compatibility/moving/kubernetes.ts";
import { Shell } from "../../compatibility/moving/shell.ts";
import { RELEASES } from "../../compatibility/releases/releases.ts";
import { metrics } from "../../lib/cluster/metrics.ts";
import { earlierQuord } from "../../lib/earlier-quord.ts";
import { freePort, freshDir } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { quoted } from "../package/readme.ts";
import { buildRelease } from "./checks.ts";

/** This limit only turns a hang, such as a member that never stops, into a failure. */
const DEADLINE_MS = 20 * 60_000;

interface Server {
  /** Starts a member in the operator's shell. */
  readonly command: string;
  readonly version: string;
  readonly commit: string;
}

async function upgrade({ from, to }: Record<"from" | "to", Server>): Promise<void> {
  const shell = new Shell();
  console.log(`${from.version} (${from.commit}) to ${to.version} (${to.commit}), in ${shell.dir}`);
  await makeCertificates(shell);
  const cluster = new Cluster(shell, "--watch-progress-notify-interval=5s");
  await cluster.found(from.command);
  await cluster.age();
  const { members } = cluster;
  const endpoints = cluster.endpoints.slice(0, members.length);
  const kubernetes = new Kubernetes(shell, await freePort(), endpoints);
  await kubernetes.startClients();
  const check = async (step: string, running: readonly Member[] = members): Promise<void> => {
    await kubernetes.assertNothingLost(running);
    await kubernetes.assertEveryEvent();
    if (running === members) await eventually(() => cluster.assertEqualHashes());
    const { acknowledged, failed, slowestMs } = kubernetes.figures;
    console.log(`  ${step}: ${acknowledged} writes, ${failed} failed, slowest ${slowestMs} ms`);
  };

  for (const member of members) await assertRuns(member, from);
  await check("before the upgrade");
  for (const member of members) {
    await cluster.restart(member, to.command);
    await assertRuns(member, to);
    await check(`${member.name} is upgraded`);
  }

  const leader = await eventually(() => leaderOf(members));
  const survivors = members.filter((member) => member !== leader);
  await leader.service.stop("SIGKILL");
  await check(`the leader ${leader.name} is killed`, survivors);
  await cluster.restart(leader, to.command);
  await check(`${leader.name} is back`);

  await kubernetes.stop();
  await Promise.all(members.map(({ service }) => service.stop("SIGKILL")));
  rmSync(shell.dir, { recursive: true });
  console.log(`upgrade: no write or event is lost, and all members report ${to.version}`);
}

/** Builds between two releases have the same version, so the commit is compared, too. */
async function assertRuns({ name, machine, service }: Member, server: Server): Promise<void> {
  const series = [...(await metrics(`127.0.0.1:${machine.metrics}`)).keys()].join("\n");
  assert.equal(/^quord_build_info\{.*version="(.*?)"/m.exec(series)?.[1], server.version, name);
  assert.equal(/"git-sha":"(.*?)"/.exec(service.log())?.[1], server.commit, name);
}

async function leaderOf(members: readonly Member[]): Promise<Member> {
  type Status = { header: { member_id: string }; leader?: string };
  for (const member of members) {
    const { header, leader } = await call<Status>(member, "maintenance/status");
    if (header.member_id === leader) return member;
  }
  throw new Error("no member leads");
}

function serverIn(folder: string): Server {
  const program = join(folder, "quord");
  const printed = run([program, "--version"]);
  return {
    command: `${quoted(program)} $FLAGS`,
    version: /^quord Version: (.+)/m.exec(printed)![1]!,
    commit: /^Git SHA: (.+)/m.exec(printed)![1]!,
  };
}

/** Returns a new folder with the files of the archive in `releaseDir`. */
function unpackArchive(releaseDir: string): string {
  const name = join(releaseDir, releaseName(HOST));
  const archive = [`${name}.tar.xz`, `${name}.tar`].find(existsSync);
  assert.ok(archive !== undefined, `there is no ${name}.tar.xz`);
  const folder = freshDir();
  run(["tar", "--strip-components=1", "-xf", archive], { cwd: folder });
  return folder;
}

const { values, positionals } = parseArgs({
  options: { from: { type: "string", default: RELEASES.at(-1)! } },
  allowPositionals: true,
});
const dir = resolve(positionals[0] ?? freshDir());
if (positionals.length === 0) buildRelease(dir);
const servers = { from: serverIn(earlierQuord(values.from)), to: serverIn(unpackArchive(dir)) };
setTimeout(() => assert.fail("the upgrade hangs"), DEADLINE_MS).unref();
await upgrade(servers);
