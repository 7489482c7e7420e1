/** An installed chart: what helm and the controller of its StatefulSet do with the pods. */
import { isDeepStrictEqual } from "node:util";
import type { Prng } from "../../../../src/common/base/index.ts";
import type { Target } from "../../../lib/cluster/node.ts";
import { Client } from "../../../lib/grpc.ts";
import { until } from "../../../lib/until.ts";
import { Chart, NAMESPACE, type Values } from "./chart.ts";
import { Journal } from "./journal.ts";
import type { PodNetwork } from "./network.ts";
import { type Ending, Pod, type PodOptions } from "./pod.ts";
import { newVolume } from "./volumes.ts";

/** The longest time after which a pod sees a changed ConfigMap. A real kubelet takes a minute. */
const SYNC_LAG_MS_MAX = 1_500;
/** This limit of each wait only turns a hang into a failure. */
export const WAIT_MS_MAX = 180_000;

/** A pod, with a connection that has the administrator's certificate. */
export class MemberPod extends Pod implements Target {
  readonly program = "quord";
  readonly client: Client;

  constructor(options: PodOptions) {
    super(options);
    const files = options.chart.files("admin-tls");
    this.client = new Client(`${this.address}:${this.portOf("client")}`, {
      ca: files["ca.crt"]!,
      cert: files["tls.crt"]!,
      key: files["tls.key"]!,
      serverName: this.host,
    });
  }

  /** A service leads only to pods that are ready. */
  get isServing(): boolean {
    return this.isReady;
  }
}

export class Release {
  readonly network: PodNetwork;
  readonly journal = new Journal();
  /** The pods that exist and are not being deleted, by their ordinals. */
  readonly pods = new Map<number, MemberPod>();
  /** The folders of the volumes, by ordinal. A volume outlives its pod, also after a scale-down. */
  readonly volumes = new Map<number, string>();
  values: Values;
  readonly #prng: Prng;

  /** No pod runs before the first `upgrade`. */
  constructor(network: PodNetwork, values: Values, prng: Prng) {
    this.network = network;
    this.values = values;
    this.#prng = prng;
  }

  get chart(): Chart {
    return Chart.of(this.values);
  }

  pod(ordinal: number): MemberPod {
    return this.pods.get(ordinal)!;
  }

  /** Applies the chart with these values: scales at once, and then replaces outdated pods. */
  async upgrade(values: Values): Promise<void> {
    const before = this.chart;
    this.values = values;
    const { spec } = this.chart.statefulSet;
    const wanted = ordinals(spec.replicas).map((index) => (spec.ordinals?.start ?? 0) + index);
    const surplus = [...this.pods.keys()].filter((ordinal) => !wanted.includes(ordinal));
    const missing = wanted.filter((ordinal) => !this.pods.has(ordinal));
    for (const pod of this.pods.values()) this.#syncLater(pod);
    await Promise.all([
      ...surplus.map((ordinal) => this.delete(ordinal, "stopped")),
      ...missing.map(async (ordinal) => {
        const pod = await this.create(ordinal);
        // A kubelet may give a new pod the ConfigMap that it has cached.
        if (this.#prng.oneIn(3)) pod.sync(before);
        this.#syncLater(pod);
      }),
    ]);
    for (const ordinal of wanted.toReversed()) {
      if (isDeepStrictEqual(this.pod(ordinal).spec, spec.template.spec)) continue;
      await this.delete(ordinal, "stopped");
      const pod = await this.create(ordinal);
      await until(() => pod.isReady, WAIT_MS_MAX);
    }
  }

  /** Starts a pod on its volume, or on a new one if it has none. */
  async create(ordinal: number, address?: string): Promise<MemberPod> {
    const { chart, journal } = this;
    const { metadata, spec } = chart.statefulSet;
    const name = `${metadata.name}-${ordinal}`;
    const host = `${name}.${spec.serviceName}.${NAMESPACE}.svc.cluster.local`;
    const { fsGroup } = spec.template.spec.securityContext;
    const volume = this.volumes.get(ordinal) ?? newVolume(fsGroup);
    this.volumes.set(ordinal, volume);
    const sandbox = await this.network.add(host, address);
    const onLine = (line: string): void => journal.add(name, line);
    onLine(`the pod starts at ${sandbox.address}`);
    const pod = new MemberPod({ name, host, chart, sandbox, volume, onLine });
    this.pods.set(ordinal, pod);
    return pod;
  }

  async delete(ordinal: number, ending: Ending): Promise<void> {
    const pod = this.pod(ordinal);
    this.pods.delete(ordinal);
    this.journal.add(pod.name, `the pod is deleted: ${ending}`);
    await pod.delete(ending);
    pod.client.close();
  }

  #syncLater(pod: Pod): void {
    setTimeout(() => pod.sync(this.chart), this.#prng.below(SYNC_LAG_MS_MAX));
  }
}

export function ordinals(count: number): number[] {
  return Array.from({ length: count }, (_, ordinal) => ordinal);
}
