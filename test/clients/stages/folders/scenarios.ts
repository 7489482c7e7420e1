/** Programs that read all files of their folder. Each scenario has a machine of its own. */
import type { SecureCluster } from "../../applications/secure-cluster.ts";
import type { Scenarios } from "../scenarios.ts";
import { Host, LAYOUTS, type Source } from "./host.ts";
import { deployOverPackage } from "./nginx.ts";
import { deployRules, RULES_FILE } from "./prometheus.ts";
import { deployRoutes, ROUTES_FILE } from "./traefik.ts";

const FOLDER: Source = { kind: "folder" };

const PROGRAMS = [
  { claim: "Prometheus reloads and starts with rules/*", file: RULES_FILE, play: deployRules },
  { claim: "Traefik never serves a refused route", file: ROUTES_FILE, play: deployRoutes },
];

export const FOLDER_SCENARIOS: Scenarios<SecureCluster> = {
  "Debian's nginx: a tree goes over the package's files, and an undo brings the links back": onHost(
    FOLDER,
    deployOverPackage,
  ),
  ...Object.fromEntries(inEachLayout()),
};

function* inEachLayout(): Generator<[string, (cluster: SecureCluster) => Promise<void>]> {
  for (const { claim, file, play } of PROGRAMS) {
    for (const source of [FOLDER, { kind: "key", file } as const]) {
      for (const [place, layout] of Object.entries(LAYOUTS)) {
        const name = `${claim}: a ${source.kind} goes into ${place}`;
        yield [name, onHost(source, (host) => play(host, layout))];
      }
    }
  }
}

function onHost(
  source: Source,
  play: (host: Host) => Promise<void>,
): (cluster: SecureCluster) => Promise<void> {
  return async (cluster) => {
    await using host = await Host.create(cluster, source);
    await play(host);
  };
}
