/** A release of the chart, in a namespace of its own that enforces the restricted Pod Security level. */
import type { ApiServer } from "./api-server.ts";
import { CHART, helm } from "./helm.ts";

interface Named {
  readonly metadata: { readonly name: string };
}

export interface Pod {
  readonly metadata: Named["metadata"];
  readonly spec: { readonly volumes?: readonly object[]; readonly securityContext: object };
}

interface Workload extends Named {
  readonly spec: {
    readonly replicas?: number;
    readonly ordinals?: { readonly start: number };
    readonly updateStrategy?: { readonly rollingUpdate?: { readonly maxUnavailable?: number } };
    readonly template: Pod;
    readonly volumeClaimTemplates?: readonly Named[];
  };
}

type Data = Readonly<Record<string, string>>;

export class Release {
  /** With `configmap`, the chart finds no record of helm, as it may under Flux. */
  driver: "secret" | "configmap" = "secret";
  readonly #server: ApiServer;
  readonly #namespace: string;
  readonly #name: string;
  /** The path of the namespace's core objects. */
  readonly #core: string;

  private constructor(server: ApiServer, namespace: string, name: string) {
    this.#server = server;
    this.#namespace = namespace;
    this.#name = name;
    this.#core = `/api/v1/namespaces/${namespace}`;
  }

  /** Makes the namespace, and installs nothing yet. */
  static async prepare(server: ApiServer, namespace: string, name = "store"): Promise<Release> {
    const release = new Release(server, namespace, name);
    const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
    await server.call("POST", "/api/v1/namespaces", { metadata: { name: namespace, labels } });
    await server.call("POST", `${release.#core}/serviceaccounts`, {
      metadata: { name: "default" },
    });
    return release;
  }

  /** Installs, or changes some values and keeps the others. Gives the notes, or throws a refusal. */
  apply(values: object, chart = CHART, flags = "--reuse-values"): string {
    const words = ["upgrade", "--install", this.#name, chart, `--namespace=${this.#namespace}`];
    // The server checks each field in any case. helm's own check would double the CPU time.
    words.push(...flags.split(" "), "--disable-openapi-validation");
    return helm(words, values, this.#server.kubeconfig, this.driver);
  }

  uninstall(): void {
    const words = ["uninstall", this.#name, `--namespace=${this.#namespace}`];
    helm(words, undefined, this.#server.kubeconfig, this.driver);
  }

  rollBack(revision: number): void {
    const words = ["rollback", this.#name, `${revision}`, `--namespace=${this.#namespace}`];
    helm(words, undefined, this.#server.kubeconfig, this.driver);
  }

  async services(): Promise<string[]> {
    const services = await this.#server.list<Named>(`${this.#core}/services`);
    return services.map(({ metadata }) => metadata.name);
  }

  /** The StatefulSet, and then the Deployments and the Jobs. */
  async workloads(): Promise<Workload[]> {
    const path = `/apis/apps/v1/namespaces/${this.#namespace}`;
    const statefulSets = await this.#server.list<Workload>(`${path}/statefulsets`);
    const deployments = await this.#server.list<Workload>(`${path}/deployments`);
    const jobs = await this.#server.list<Workload>(
      `/apis/batch/v1/namespaces/${this.#namespace}/jobs`,
    );
    return [...statefulSets, ...deployments, ...jobs];
  }

  /** The lines of the members file. */
  async members(): Promise<string[]> {
    const path = `${this.#core}/configmaps?labelSelector=app.kubernetes.io/component=member`;
    const [file] = await this.#server.list<{ data: Data }>(path);
    return file!.data["members"]!.trim().split("\n");
  }

  /** The files of the secrets that hold certificates, in base64, by the secret's name. */
  async certificates(): Promise<Record<string, Data>> {
    const path = `${this.#core}/secrets?fieldSelector=type=kubernetes.io/tls`;
    const secrets = await this.#server.list<Named & { data: Data }>(path);
    return Object.fromEntries(secrets.map(({ metadata, data }) => [metadata.name, data]));
  }

  async configMap(name: string): Promise<Data> {
    return JSON.parse(await this.#server.call("GET", `${this.#core}/configmaps/${name}`)).data;
  }

  async secret(name: string): Promise<Data> {
    return JSON.parse(await this.#server.call("GET", `${this.#core}/secrets/${name}`)).data;
  }

  async createSecret(name: string, stringData: Data): Promise<void> {
    await this.#server.call("POST", `${this.#core}/secrets`, { metadata: { name }, stringData });
  }

  async createClaim(name: string): Promise<void> {
    await this.#server.call("POST", `${this.#core}/persistentvolumeclaims`, {
      metadata: { name },
      spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
    });
  }

  /** Does what `kubectl annotate statefulset NAME KEY-` does. */
  async removeAnnotation(key: string): Promise<void> {
    const path = `/apis/apps/v1/namespaces/${this.#namespace}/statefulsets/${this.#name}-quord`;
    await this.#server.call("PATCH", path, { metadata: { annotations: { [key]: null } } });
  }

  /** Does the part of the controller that reports a Job's end. */
  async finishJob(name: string): Promise<void> {
    const path = `/apis/batch/v1/namespaces/${this.#namespace}/jobs/${name}/status`;
    await this.#server.call("PATCH", path, { status: { succeeded: 1 } });
  }

  /** Without controllers, only a deletion in the background ends at once. */
  async deleteWorkload(kind: "jobs" | "statefulsets", name: string): Promise<void> {
    const group = kind === "jobs" ? "batch" : "apps";
    const path = `/apis/${group}/v1/namespaces/${this.#namespace}/${kind}/${name}`;
    await this.#server.call("DELETE", path, { propagationPolicy: "Background" });
  }

  async deleteSecret(name: string): Promise<void> {
    await this.#server.call("DELETE", `${this.#core}/secrets/${name}`);
  }

  /** Creates a pod. Rejects if the server does not admit it. */
  async create(pod: Pod): Promise<void> {
    await this.#server.call("POST", `${this.#core}/pods?fieldValidation=Strict`, pod);
  }

  /** Creates the members' pods, and reports them as ready. */
  async startPods(): Promise<void> {
    for (const pod of podsOf((await this.workloads())[0]!)) {
      await this.create(pod);
      await this.report(pod.metadata.name, "True");
    }
  }

  /** Does the part of a kubelet that reports a pod's readiness probe. */
  async report(pod: string, status: "True" | "False"): Promise<void> {
    const patch = { status: { conditions: [{ type: "Ready", status }] } };
    await this.#server.call("PATCH", `${this.#core}/pods/${pod}/status`, patch);
  }
}

/** The pods that a controller would make for a workload. */
export function podsOf({ metadata, spec }: Workload): Pod[] {
  return Array.from({ length: spec.replicas ?? 1 }, (_, index) => {
    const name = `${metadata.name}-${(spec.ordinals?.start ?? 0) + index}`;
    const claims = (spec.volumeClaimTemplates ?? []).map((claim) => ({
      name: claim.metadata.name,
      persistentVolumeClaim: { claimName: `${claim.metadata.name}-${name}` },
    }));
    const volumes = [...claims, ...(spec.template.spec.volumes ?? [])];
    return {
      metadata: { ...spec.template.metadata, name },
      spec: { ...spec.template.spec, volumes },
    };
  });
}
