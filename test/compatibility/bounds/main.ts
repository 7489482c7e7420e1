/**
 * Sends the largest bursts of an ordinary client to quord and to etcd. The command fails if quord
 * fails any call. Times, memory and etcd's failures are only reported. The trials with thousands of
 * writes or connections need a calm machine, or calls time out on both servers.
 *
 *   npm run suite -- bounds [--only REGEXP] [--kind quord] [--sample]
 */
import { execFile } from "node:child_process";
import { parseArgs, promisify } from "node:util";
import { type Kind, needPeer } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { memoryMib } from "../../lib/memory.ts";
import { Pki } from "../../lib/pki.ts";
import { dropDir, freePort } from "../../lib/processes.ts";
import { startProxy } from "../../lib/proxy.ts";
import { haproxyTo } from "./haproxy.ts";
import { slowLineTo } from "./slow-line.ts";
import { type Trial, TRIALS } from "./trials.ts";

/** What `bursts` prints. */
interface Result {
  readonly seconds: number;
  /** The longest renewal of a lease on the first connection of the burst. */
  readonly renewalSeconds: number;
  /** How many calls have failed with each message. */
  readonly errors: Readonly<Record<string, number>>;
}

/** The server to which the client connects. */
interface Target {
  readonly port: number;
  readonly pid: number;
}

/** The election timeout also gives each write 15 s, which the sample needs on a busy machine. */
const FLAGS = ["--election-timeout=5000", "--bcrypt-cost=4"];

const bursts = needPeer("bursts");
const pki = new Pki();
pki.issue("server");

async function start(
  kind: Kind,
  { via, isSlow }: Trial,
  stops: AsyncDisposableStack,
): Promise<Target> {
  const securePort = await freePort();
  const tls = {
    secureUrl: `https://127.0.0.1:${securePort}`,
    flags: [
      ...FLAGS,
      `--cert-file=${pki.path("server.crt")}`,
      `--key-file=${pki.path("server.key")}`,
    ],
  };
  const cluster = await Cluster.start({
    programs: via === "follower" ? [kind, kind, kind] : [kind],
    flags: FLAGS,
    node: () => (via === "tls" ? tls : { advertisedPeerPort: isSlow && slowLineTo }),
  });
  stops.defer(async () => {
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const node of cluster.nodes) {
      node.close();
      dropDir(node.dir);
    }
  });
  const leader = await cluster.leader();
  const { pid, clientPort, endpoint } = cluster.nodes.find((node) => node !== leader) ?? leader;
  if (via === "haproxy") return { pid, port: await haproxyTo(clientPort, stops) };
  if (via !== "proxy") return { pid, port: via === "tls" ? securePort : clientPort };
  const proxy = await startProxy("grpc-proxy", [endpoint], { kind });
  stops.defer(async () => void (await proxy.kill()));
  return { pid: proxy.pid, port: proxy.ports.client };
}

async function send(kind: Kind, trial: Trial, target: Target): Promise<Result> {
  const { load, calls, connections = 1, size = 8, via, isSlow, hasUsers = false } = trial;
  const port = isSlow && via !== "follower" ? await slowLineTo(target.port) : target.port;
  const endpoint = `${via === "tls" ? "https" : "http"}://127.0.0.1:${port}`;
  const cacert = via === "tls" ? pki.path("ca.crt") : "";
  const flags = { endpoint, calls, connections, size, cacert, auth: hasUsers };
  const args = Object.entries(flags).map(([name, value]) => `-${name}=${value}`);
  // etcd's proxy answers renewals only at each third of the TTL, which would outlast the trial.
  if (kind === "etcd" && via === "proxy") args.push("-ttl=6");
  return JSON.parse((await promisify(execFile)(bursts, [...args, load])).stdout) as Result;
}

/** Prints a line, and returns the number of failed calls. */
async function run(kind: Kind, trial: Trial): Promise<number> {
  await using stops = new AsyncDisposableStack();
  const target = await start(kind, trial, stops);
  const { seconds, renewalSeconds, errors } = await send(kind, trial, target);
  const failed = Object.values(errors).reduce((sum, count) => sum + count, 0);
  console.log(
    trial.name.padEnd(36),
    kind.padEnd(5),
    `${failed} of ${trial.calls}`.padStart(14),
    `${seconds.toFixed(1)} s`.padStart(8),
    `${renewalSeconds.toFixed(1)} s`.padStart(8),
    `${memoryMib(target.pid).peak.toFixed(0)} MiB`.padStart(9),
    Object.keys(errors).join("; ").slice(0, 200),
  );
  return failed;
}

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "" },
    kind: { type: "string", multiple: true, default: ["quord", "etcd"] },
    sample: { type: "boolean" },
  },
});
const trials = TRIALS.filter(
  ({ name, isSample }) => new RegExp(values.only).test(name) && (isSample || !values.sample),
);
console.log("trial, server, failed calls, time, longest renewal, peak memory, errors");
let failedTrials = 0;
for (const trial of trials) {
  for (const kind of values.kind as Kind[]) {
    if ((await run(kind, trial)) > 0 && kind === "quord") failedTrials++;
  }
}
console.log(`bounds: ${trials.length - failedTrials} passed, ${failedTrials} failed`);
process.exit(failedTrials === 0 && trials.length > 0 ? 0 : 1);
