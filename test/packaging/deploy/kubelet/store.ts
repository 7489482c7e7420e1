/** The release `store` of docs/guides/kubernetes.md, as kubectl shows it. */
import assert from "node:assert/strict";
import type { ClientTls } from "../../../lib/grpc.ts";
import { guideCommands } from "../../../lib/manual/commands.ts";
import { eventually } from "../../../lib/until.ts";
import { NAME, ordinals } from "../pods/release.ts";
import type { Namespace } from "./namespace.ts";
import { Writer } from "./writer.ts";

export const GUIDE = guideCommands("docs/guides/kubernetes.md");
export const UPGRADE = "helm upgrade store deploy/helm/quord --reuse-values";
export const QUORDCTL = `kubectl exec ${NAME}-0 -- quordctl`;
const MEMBERS = "app.kubernetes.io/component=member";

export interface Member {
  /** The member's id, in hexadecimal. */
  readonly id: string;
  readonly name: string;
  /** The id of the pod, which changes when Kubernetes replaces it. */
  readonly uid: string;
  readonly address: string;
  readonly image: string;
}

interface Pod {
  readonly metadata: { readonly name: string; readonly uid: string };
  readonly spec: { readonly containers: readonly [{ readonly image: string }] };
  readonly status: {
    readonly podIP: string;
    readonly containerStatuses: readonly [
      { readonly ready: boolean; readonly restartCount: number },
    ];
  };
}

export const hostOf = ({ name }: Namespace): string => `${NAME}.${name}.svc.cluster.local`;

/** Installs a chart, which flags may follow. Resolves with an application that has begun to write. */
export async function install(namespace: Namespace, chart = "deploy/helm/quord"): Promise<Writer> {
  await namespace.sh(`helm install store ${chart} --wait`);
  return startWriter(namespace);
}

export async function startWriter(namespace: Namespace, from = 2): Promise<Writer> {
  const tls = await certificateOf(namespace, "admin");
  const host = hostOf(namespace);
  // kube-proxy learns a little later than helm that the first pod is ready.
  await eventually(() => namespace.sh(`: < /dev/tcp/${host}/2379`));
  const writer = new Writer({ endpoint: `${host}:2379`, tls, from });
  await writer.awaitWrites();
  return writer;
}

/** The present files of the chart's secret for a holder, such as `admin`. */
export async function certificateOf(namespace: Namespace, holder: string): Promise<ClientTls> {
  const secret = `secret/${NAME}-${holder}-tls`;
  const { data } = await namespace.get<{ data: Record<string, string> }>(secret);
  const file = (name: string): Buffer => Buffer.from(data[name]!, "base64");
  return { ca: file("ca.crt"), cert: file("tls.crt"), key: file("tls.key") };
}

/**
 * Waits until there are so many pods, which are ready and are the voters. Resolves with them in
 * their order. Rejects if the kubelet had to restart a container of theirs.
 */
export async function settle(namespace: Namespace, count = 3): Promise<Member[]> {
  await namespace.sh(`kubectl rollout status statefulset/${NAME}`);
  return eventually(async () => {
    const { items } = await namespace.get<{ items: Pod[] }>(`pods --selector ${MEMBERS}`);
    const states = items.map(({ metadata: { name }, status }) => {
      const [{ ready, restartCount }] = status.containerStatuses;
      return { name, ready, restartCount };
    });
    const names = ordinals(count).map((ordinal) => `${NAME}-${ordinal}`);
    assert.deepEqual(
      states,
      names.map((name) => ({ name, ready: true, restartCount: 0 })),
    );
    const list = await namespace.sh(`${QUORDCTL} member list`);
    assert.equal(list.split("\n").length, count, list);
    return items.map(({ metadata: { name, uid }, spec, status }) => {
      const id = new RegExp(`^(\\w+), started, ${name}, .*, false$`, "m").exec(list)?.[1];
      assert.ok(id !== undefined, `${name} is no voter: ${list}`);
      return { id, name, uid, address: status.podIP, image: spec.containers[0].image };
    });
  });
}

/** The ordinals of `before` that are now other members, and those that have other pods. */
export function changed(
  before: readonly Member[],
  after: readonly Member[],
): Record<"members" | "pods", number[]> {
  const by = (field: keyof Member): number[] =>
    ordinals(before.length).filter((i) => before[i]![field] !== after[i]![field]);
  return { members: by("id"), pods: by("uid") };
}

/** Resolves when the pod is gone. Its successor gets an empty volume. */
export async function loseVolume(namespace: Namespace, ordinal: number): Promise<void> {
  await namespace.sh(`kubectl delete pvc data-${NAME}-${ordinal} --wait=false
    kubectl delete pod ${NAME}-${ordinal} --now`);
}

/** Checks the application's history, and that all members have the same data. */
export async function judge(namespace: Namespace, writer: Writer): Promise<void> {
  await writer.judge();
  const command = `${QUORDCTL} endpoint hashkv --cluster --rev ${writer.load.revision}`;
  const lines = await eventually(() => namespace.sh(command));
  assert.equal(new Set(lines.split("\n").map((line) => line.split(", ")[1])).size, 1, lines);
}
