/**
 * Objects in 200 namespaces, through Go's client.
 * `tools/interop/etcd/objects/loads.go` has the loads.
 */
import { type Kind, needPeer } from "../../test/lib/binaries.ts";
import { Cluster } from "../../test/lib/cluster/cluster.ts";
import { Pki } from "../../test/lib/pki.ts";
import { freePort, run } from "../../test/lib/processes.ts";
import { cpuSecondsOf, peakMibOf } from "../lib/usage.ts";
import type { LoadName } from "./labels.ts";
import type { Measure } from "./compare.ts";
import type { Round } from "./results.ts";

interface Setup {
  readonly count: number;
  /** The size of one object. */
  readonly bytes: number;
  readonly members?: number;
  readonly hasTls?: boolean;
}

const LOAD_MS_MAX = 120_000;
/** With fewer objects, a quick run would update none. */
const COUNT_MIN = 10;

export function objects(setup: Setup, loads: readonly LoadName[]): Measure {
  return async (kind, scale) => {
    const { cluster, clientFlags } = await start(kind, setup);
    const count = Math.max(COUNT_MIN, Math.round(setup.count * scale));
    const flags = [...clientFlags, `--size=${setup.bytes}`, `--count=${count}`];
    const round: Round = {};
    for (const load of loads) {
      const before = cpuSecondsOf(cluster);
      const ran = await run(needPeer("objects"), [...flags, load], { timeoutMs: LOAD_MS_MAX });
      if (ran.code !== 0) {
        throw new Error(
          `${kind}, ${load}: exit code ${ran.code}\n${ran.stderr}\n${cluster.logs()}`,
        );
      }
      round[load] = { seconds: Number(ran.stdout), cpuSeconds: cpuSecondsOf(cluster) - before };
    }
    round.peak = { memoryMib: peakMibOf(cluster) };
    await cluster.stop();
    return round;
  };
}

/** With TLS, each member gets a second port: the cluster's own checks use the plain one. */
async function start(
  kind: Kind,
  { members = 1, hasTls }: Setup,
): Promise<{ cluster: Cluster; clientFlags: string[] }> {
  const pki = hasTls ? new Pki("rsa") : undefined;
  for (const name of ["server", "client"]) pki?.issue(name, { key: "rsa" });
  const programs = Array.from({ length: members }, () => kind);
  const flags = [`--quota-backend-bytes=${32 * 2 ** 30}`, ...(pki?.serverFlags("server") ?? [])];
  const secure: string[] = [];
  while (pki && secure.length < members) secure.push(`https://127.0.0.1:${await freePort()}`);
  const cluster = await Cluster.start({ programs, flags, node: (i) => ({ secureUrl: secure[i] }) });
  const urls = pki ? secure : cluster.nodes.map(({ endpoint }) => `http://${endpoint}`);
  const clientFlags = [`--endpoints=${urls.join(",")}`, ...(pki?.clientFlags("client") ?? [])];
  return { cluster, clientFlags };
}
