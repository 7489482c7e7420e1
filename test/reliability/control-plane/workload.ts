/** What the users of a cluster do: they install applications, and roll out new releases. */
import { setTimeout as sleep } from "node:timers/promises";
import { type Api, type Metadata, waitOut } from "./api.ts";
import { application, definition, GROUP, node, noise, report } from "./objects.ts";

const REPLICAS = 20;
const NAMESPACES_MAX = 10;
const SMALL_DEFINITIONS = 9;
const REPORT_BYTES = [20_000, 50_000, 200_000, 800_000] as const;
/** The applications are divided into this many batches, and a rollout changes one batch. */
const BATCHES = 3;
const RELEASE_PAUSE_MS = 1_000;
/** Far longer than any stage in kwok-stages.yaml. */
const STUCK_MS = 3_000;

export const REPORTS = `/apis/${GROUP}/v1/reports`;

export interface Size {
  readonly nodes: number;
  readonly pods: number;
}

interface Deployment {
  readonly metadata: Metadata;
  readonly spec: { readonly replicas: number };
  readonly status: Readonly<Record<string, unknown>>;
}

interface Pod {
  readonly metadata: Metadata;
  readonly spec: { readonly nodeName?: string };
  readonly status: { readonly containerStatuses?: readonly { readonly ready: boolean }[] };
}

const namespaceOf = (app: number): string => `team-${app % NAMESPACES_MAX}`;

export class Workload {
  readonly #api: Api;
  readonly #size: Size;
  readonly #applications: number;

  constructor(api: Api, size: Size) {
    this.#api = api;
    this.#size = size;
    this.#applications = Math.max(BATCHES, Math.round(size.pods / REPLICAS));
  }

  /** Creates the nodes, the operators' resources and the applications. */
  async install(): Promise<void> {
    const api = this.#api;
    for (let i = 0; i < this.#size.nodes; i++) await api.create("/api/v1/nodes", node(i));
    const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
    await api.create(definitions, definition("Report", 500));
    for (let i = 0; i < SMALL_DEFINITIONS; i++) {
      await api.create(definitions, definition(`Widget${i}`, 30));
    }
    for (const [i, bytes] of REPORT_BYTES.entries()) {
      await api.create(REPORTS, report(`report-${i}`, bytes));
    }
    for (let app = 0; app < this.#applications; app++) await this.#installApplication(app);
  }

  async #installApplication(app: number): Promise<void> {
    const namespace = namespaceOf(app);
    await this.#api.create("/api/v1/namespaces", { metadata: { name: namespace } });
    // Pods are refused until the controller manager has given the namespace this account.
    await this.#api.get(`/api/v1/namespaces/${namespace}/serviceaccounts/default`);
    const replicas = Math.floor((this.#size.pods + app) / this.#applications);
    for (const [plural, object] of Object.entries(application(`app-${app}`, replicas))) {
      const group = plural === "deployments" ? "/apis/apps/v1" : "/api/v1";
      await this.#api.create(`${group}/namespaces/${namespace}/${plural}`, object);
    }
  }

  /** Begins the rollouts of a batch. With each release, an operator rewrites one large report. */
  async release(batch: number): Promise<void> {
    for (let app = batch; app < this.#applications; app += BATCHES) {
      const path = `/apis/apps/v1/namespaces/${namespaceOf(app)}/deployments/app-${app}`;
      const metadata = { annotations: { release: noise(8) } };
      await this.#api.patch(path, { spec: { template: { metadata } } });
      const name = `report-${app % REPORT_BYTES.length}`;
      await this.#api.patch(`${REPORTS}/${name}`, { spec: { field1: noise(1_000) } });
      await sleep(RELEASE_PAUSE_MS);
    }
  }

  /** Waits until each application has all its pods, ready and of its last release. */
  async settled(): Promise<void> {
    await waitOut(() => this.#unsettled());
  }

  /**
   * Like `settled`, for a time in which writes have failed. Unlike a kubelet, kwok repeats most
   * failed writes only when the pod changes, so this changes the pods that are stuck.
   */
  async settledAfterFailures(): Promise<void> {
    let versions = new Set<string>();
    let lookedAt = 0;
    await waitOut(async () => {
      if (performance.now() - lookedAt > STUCK_MS) {
        const waiting = (await this.#api.list<Pod>("/api/v1/pods")).filter(waitsForKubelet);
        for (const { metadata } of waiting) {
          if (!versions.has(metadata.resourceVersion)) continue;
          const path = `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
          await this.#api.patch(path, { metadata: { annotations: { retry: noise(8) } } });
        }
        versions = new Set(waiting.map(({ metadata }) => metadata.resourceVersion));
        lookedAt = performance.now();
      }
      return this.#unsettled();
    });
  }

  async #unsettled(): Promise<string | undefined> {
    const deployments = await this.#api.list<Deployment>("/apis/apps/v1/deployments");
    if (deployments.length !== this.#applications) {
      throw new Error(`${deployments.length} of ${this.#applications} deployments exist`);
    }
    const late = deployments.find((deployment) => !isComplete(deployment));
    return late && `${late.metadata.name} has the status ${JSON.stringify(late.status)}`;
  }
}

function isComplete({ metadata, spec, status }: Deployment): boolean {
  const counts = ["replicas", "updatedReplicas", "availableReplicas"];
  return (
    status["observedGeneration"] === metadata.generation &&
    counts.every((count) => (status[count] ?? 0) === spec.replicas)
  );
}

function waitsForKubelet({ metadata, spec, status }: Pod): boolean {
  const isReady = status.containerStatuses?.[0]?.ready === true;
  return spec.nodeName !== undefined && (!isReady || metadata.deletionTimestamp !== undefined);
}
