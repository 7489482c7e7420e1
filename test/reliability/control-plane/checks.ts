/** What must become true of a control plane and its store. */
import { KV } from "../../lib/api.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { eventually } from "../../lib/until.ts";
import { type Api, waitOut } from "./api.ts";
import { GROUP } from "./objects.ts";
import { CONTROLLERS, type Plane } from "./plane.ts";
import { REPORTS } from "./workload.ts";

const READ_MS_MAX = 20_000;

/** The resources that a rollout changes: the folder below `/registry`, and the path of the list. */
const CHANGING = {
  pods: "/api/v1/pods",
  "services/endpoints": "/api/v1/endpoints",
  replicasets: "/apis/apps/v1/replicasets",
  deployments: "/apis/apps/v1/deployments",
  endpointslices: "/apis/discovery.k8s.io/v1/endpointslices",
  [`${GROUP}/reports`]: REPORTS,
} as const;

/**
 * Waits until kube-apiserver's watch caches have the same objects as each member, at the same
 * revisions. A cache that has missed the last event of an object never gets there.
 */
export async function cachesEqualStore({ api, store }: Plane): Promise<void> {
  for (const [folder, path] of Object.entries(CHANGING)) {
    for (const node of store.cluster.nodes) {
      await eventually(async () => {
        const cached = (await api.listCached(path)).map(({ namespace, name, resourceVersion }) =>
          [namespace ?? [], `${name}@${resourceVersion}`].flat().join("/"),
        );
        const stored = await storedIn(node, `/registry/${folder}/`);
        if (stored.length === 0) throw new Error(`${node.name} has no ${folder}`);
        const onlyCached = cached.filter((object) => !stored.includes(object));
        const onlyStored = stored.filter((object) => !cached.includes(object));
        if (onlyCached.length + onlyStored.length === 0) return;
        throw new Error(
          `${folder}: only the cache has [${onlyCached}], only ${node.name} has [${onlyStored}]`,
        );
      });
    }
  }
}

/** Each object below a prefix, as in `team-1/app-1@1234`. */
async function storedIn({ client }: ClusterNode, prefix: string): Promise<string[]> {
  const range = { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
  const deadline = Date.now() + READ_MS_MAX;
  const { kvs } = await client.call(KV.method.range, { ...range, keysOnly: true }, { deadline });
  return kvs.map(
    ({ key, modRevision }) => `${Buffer.from(key.slice(prefix.length))}@${modRevision}`,
  );
}

/**
 * Waits until each controller has renewed its lease after this call. A controller that loses its
 * lease ends at once, so a loss from an earlier cause has shown by then.
 */
export async function leasesRenewed(api: Api): Promise<void> {
  const since = Date.now();
  for (const name of CONTROLLERS) {
    await waitOut(async () => {
      const path = `/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/${name}`;
      const { renewTime } = JSON.parse(await api.get(path)).spec;
      return Date.parse(renewTime) > since ? undefined : `${name} last renewed at ${renewTime}`;
    });
  }
}
