/**
 * Measures quord beside real etcd, both with TLS and client certificates, with and without users.
 *
 *   npm run bench -- tls [--rounds 9] [--seconds 3] [--quick]
 */
import { readArguments } from "../test/lib/cluster/command.ts";
import { type Kind, needPeer } from "../test/lib/binaries.ts";
import { median } from "../test/lib/figures.ts";
import { Pki } from "../test/lib/pki.ts";
import { freePort, type Member, run, startMember } from "../test/lib/processes.ts";
import type { Target } from "./lib/generate.ts";
import { type Load, LOADS, READ_KEY } from "./lib/loads.ts";
import { CORES, comparisonTable, times } from "./lib/report.ts";
import { measure, samplesIn, type Series, warmUp } from "./lib/series.ts";

const PUT: Load = LOADS["put-100"];
const GET: Load = LOADS.linearizable;
const USER_PUT: Load = { ...PUT, name: `${PUT.name}, as a user` };
const KINDS = ["quord", "etcd"] as const;

const given = readArguments(["rounds", "seconds"]);
const rounds = given.number("rounds", { full: 9, quick: 1 });
const seconds = given.number("seconds", { full: 3, quick: 2 });
const pki = new Pki("rsa");
for (const name of ["server", "client"]) pki.issue(name, { key: "rsa" });

/** The user is not root, so that each put is checked against the range of a role. */
const USERS: readonly (readonly string[])[] = [
  ["user", "add", "root:secret"],
  ["user", "add", "app:secret"],
  ["role", "add", "app"],
  ["role", "grant-permission", "app", "readwrite", "", "--from-key"],
  ["user", "grant-role", "app", "app"],
  ["auth", "enable"],
];

/** Starts a server with a second port for TLS, and runs commands of etcdctl on its plain port. */
async function start(kind: Kind, commands: typeof USERS): Promise<[Member, Target]> {
  const ports = { client: await freePort(), peer: await freePort() };
  const url = `https://127.0.0.1:${await freePort()}`;
  const listen = `--listen-client-urls=http://127.0.0.1:${ports.client},${url}`;
  // The generator logs in at the start of each run. That hash is no part of the cost of a put.
  const flags = [listen, "--bcrypt-cost=4", ...pki.serverFlags("server")];
  const member = await startMember(kind, { ports, flags });
  for (const words of commands) {
    const ran = await run(needPeer("etcdctl"), ["--endpoints", member.endpoint, ...words]);
    if (ran.code !== 0) throw new Error(ran.stderr);
  }
  return [member, { endpoints: [url], pids: [member.pid], flags: pki.clientFlags("client") }];
}

function section(all: readonly Series[]): string {
  const samplesOf = samplesIn(all);
  const cpu = (kind: Kind, { name }: Load): number =>
    median(samplesOf(kind, name).map(({ cpuMicros }) => cpuMicros));
  const costs = KINDS.map((kind) => times(cpu(kind, USER_PUT) / cpu(kind, PUT)));
  return `One member of quord and one of etcd 3.7.3 in turn, on the same ${CORES}
that the generator uses. Both have TLS 1.3 with client certificates, and gRPC and HTTP on one
port, as kubeadm sets them up. The user has a simple token and one role, on a second member with
authentication on and \`--bcrypt-cost=4\`. Medians over ${rounds} rounds of about ${seconds} s for each load;
the order changes from round to round.

${comparisonTable([PUT, GET, USER_PUT], samplesOf)}

CPU time of a put with authentication, against one without: ${costs.join(" / ")}.
`;
}

const members: Member[] = [];
const all: Series[] = [];
for (const kind of KINDS) {
  const [open, target] = await start(kind, [["put", READ_KEY, "v".repeat(256)]]);
  const [guarded, guardedTarget] = await start(kind, USERS);
  const flags = [...pki.clientFlags("client"), "--user=app:secret"];
  members.push(open, guarded);
  all.push(await warmUp(kind, USER_PUT, { ...guardedTarget, flags }, seconds));
  all.push(await warmUp(kind, PUT, target, seconds), await warmUp(kind, GET, target, seconds));
}
await measure(all, rounds);
await Promise.all(members.map((member) => member.kill()));
console.log(`\n${section(all)}`);
