/** The release `store`: helm's commands, the members' pods, and what can happen to their nodes. */
import type { Target } from "../../../lib/cluster/node.ts";
import { Client } from "../../../lib/grpc.ts";
import { freshDir, run } from "../../../lib/processes.ts";
import { until } from "../../../lib/until.ts";
import type { ApiServer, Stored } from "../api-server.ts";
import { CHART, needHelm } from "../helm.ts";
import type { Journal } from "../stand-in/journal.ts";
import type { Kubelet } from "../stand-in/kubelet.ts";
import type { PodNetwork } from "../stand-in/network.ts";
import { NAMESPACE } from "../stand-in/objects.ts";
import type { Ending, Pod } from "../stand-in/pod.ts";
import type { Files } from "../stand-in/volumes.ts";

/** This limit of each wait only turns a hang into a failure. */
export const WAIT_MS_MAX = 300_000;
/** The names of the release's objects begin with this. */
export const NAME = "store-quord";
const MEMBERS_MAX = 9;

interface StatefulSet extends Stored {
  readonly spec: { readonly replicas: number };
  readonly status: {
    readonly observedGeneration?: number;
    readonly replicas: number;
    readonly updatedReplicas?: number;
  };
}

export class Release {
  readonly server: ApiServer;
  readonly kubelet: Kubelet;
  readonly network: PodNetwork;
  readonly journal: Journal;
  readonly #home = freshDir();
  /** Connections by the certificate that they show. */
  readonly #clients = new WeakMap<Pod, Map<string, Client>>();

  constructor(cluster: Pick<Release, "server" | "kubelet" | "network" | "journal">) {
    this.server = cluster.server;
    this.kubelet = cluster.kubelet;
    this.network = cluster.network;
    this.journal = cluster.journal;
  }

  /** Resolves with helm's output, or rejects with its error. */
  async helm(...words: string[]): Promise<string> {
    const command = `helm ${words.join(" ")}`;
    this.journal.add("command", command);
    const env = ["-i", `HOME=${this.#home}`, `KUBECONFIG=${this.server.kubeconfig}`, "GOGC=400"];
    const ran = await run("env", [...env, needHelm(), ...words], { timeoutMs: 2 * WAIT_MS_MAX });
    if (ran.code !== 0) throw new Error(`${command}: ${ran.stderr}`);
    return ran.stdout;
  }

  /** Changes some values, as in `replicas=5,members=0`, and does not wait for the pods. */
  upgrade(settings: string): Promise<string> {
    return this.helm("upgrade", "store", CHART, "--reuse-values", `--set=${settings}`);
  }

  /** Resolves when all pods are gone. The next installation may be another cluster. */
  async uninstall(): Promise<void> {
    await this.helm("uninstall", "store");
    await until(() => this.kubelet.objects.size === 0, WAIT_MS_MAX);
    this.journal.clusterIds.clear();
  }

  /** Whether the controller has seen the last upgrade, and has no pod left to add or to replace. */
  async isRolledOut(): Promise<boolean> {
    const path = `/apis/apps/v1/namespaces/${NAMESPACE}/statefulsets/${NAME}`;
    const { metadata, spec, status } = JSON.parse(
      await this.server.call("GET", path),
    ) as StatefulSet;
    const counts = [status.replicas, status.updatedReplicas, this.pods.size];
    return (
      status.observedGeneration === metadata.generation &&
      counts.every((count) => count === spec.replicas)
    );
  }

  /** The members' pods that have started and are not being stopped, by their ordinals. */
  get pods(): ReadonlyMap<number, Pod> {
    return new Map(
      ordinals(MEMBERS_MAX).flatMap((ordinal) => {
        const pod = this.kubelet.pods.get(podName(ordinal));
        return pod === undefined || pod.isStopping ? [] : [[ordinal, pod]];
      }),
    );
  }

  /** Throws unless the pod runs. */
  pod(ordinal: number): Pod {
    const pod = this.pods.get(ordinal);
    if (pod === undefined) throw new Error(`${podName(ordinal)} does not run`);
    return pod;
  }

  /** Whether the API server has the pod as ready, which is what helm and the controllers see. */
  isReady({ name }: Pod): boolean {
    const conditions = this.kubelet.objects.get(name)?.status.conditions ?? [];
    return conditions.some(({ type, status }) => type === "Ready" && status === "True");
  }

  /** The lines of the members file, in the order of the pods. */
  get list(): string[] {
    const files = this.kubelet.sources.get(`configMaps/${NAME}-members`)!;
    return String(files["members"]).trim().split("\n");
  }

  /** The present files of the chart's secret for a holder, such as `admin` or `user-shop`. */
  certificate(holder: string): Files {
    return this.kubelet.sources.get(`secrets/${NAME}-${holder}-tls`)!;
  }

  /** A connection to a member, which lasts as long as its pod. */
  client(pod: Pod, files: Files = this.certificate("admin")): Client {
    const [ca, cert, key] = [files["ca.crt"]!, files["tls.crt"]!, files["tls.key"]!];
    const clients = this.#clients.get(pod) ?? new Map<string, Client>();
    this.#clients.set(pod, clients);
    const known = clients.get(String(cert));
    if (known !== undefined) return known;
    const client = new Client(`${pod.address}:${pod.portOf("client")}`, {
      ca,
      cert,
      key,
      serverName: pod.host,
    });
    clients.set(String(cert), client);
    void pod.ended.then(() => client.close());
    return client;
  }

  /** The members, as a load calls them with the holder's present certificate. */
  targets(holder: string): Target[] {
    const files = this.certificate(holder);
    return [...this.pods.values()].map((pod) => {
      return {
        name: pod.name,
        program: "quord",
        isServing: pod.isServing,
        client: this.client(pod, files),
      };
    });
  }

  /** A pod ends with its node. The controller makes a new one, which waits until `bringUp`. */
  async takeDown(ordinal: number, ending: Ending): Promise<void> {
    const pod = this.pod(ordinal);
    this.kubelet.unschedulable.add(pod.name);
    await pod.stop(ending);
    await until(() => !this.isReady(pod), WAIT_MS_MAX);
  }

  /** Resolves when the new pod has started, at this address if one is given. */
  async bringUp(ordinal: number, address?: string): Promise<void> {
    if (address !== undefined) this.kubelet.nextAddresses.set(podName(ordinal), address);
    this.kubelet.unschedulable.delete(podName(ordinal));
    await until(() => this.pods.has(ordinal), WAIT_MS_MAX);
  }

  /** The folder of a member's volume. It outlives the pod, also after a scale-down. */
  volume(ordinal: number): string {
    return this.kubelet.volumes.get(claimName(ordinal))!;
  }

  /** The member's next pod gets an empty volume. Returns the folder of the old one. */
  detachVolume(ordinal: number): string {
    const dir = this.volume(ordinal);
    this.kubelet.volumes.delete(claimName(ordinal));
    return dir;
  }

  attachVolume(ordinal: number, dir: string): void {
    this.kubelet.volumes.set(claimName(ordinal), dir);
  }
}

const podName = (ordinal: number): string => `${NAME}-${ordinal}`;
const claimName = (ordinal: number): string => `data-${podName(ordinal)}`;

export function ordinals(count: number): number[] {
  return Array.from({ length: count }, (_, ordinal) => ordinal);
}
