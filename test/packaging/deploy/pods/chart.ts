/** The parts of the rendered chart that a kubelet and the controller of a StatefulSet read. */
import { type Manifest, render } from "../helm.ts";

export const NAMESPACE = "default";

/** The values that the events change. All others keep the chart's defaults. */
export interface Values {
  readonly replicas: number;
  readonly members?: number;
  readonly image: { readonly tag: string };
  readonly recovery?: { readonly survivor: string; readonly force: boolean };
}

export interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface Variable {
  readonly name: string;
  readonly value?: string;
  readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
}

export interface ContainerSpec {
  readonly command: readonly string[];
  readonly args: readonly string[];
  readonly env: readonly Variable[];
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe: Probe;
  readonly livenessProbe: Probe;
  readonly readinessProbe: Probe;
  readonly volumeMounts: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly readOnly?: boolean;
  }[];
}

export interface VolumeSpec {
  readonly name: string;
  readonly configMap?: { readonly name: string; readonly defaultMode?: number };
  readonly secret?: { readonly secretName: string; readonly defaultMode?: number };
}

export interface PodSpec {
  readonly containers: readonly [ContainerSpec];
  readonly volumes: readonly VolumeSpec[];
  readonly securityContext: {
    readonly runAsUser: number;
    readonly runAsGroup: number;
    readonly fsGroup: number;
  };
  readonly terminationGracePeriodSeconds?: number;
}

interface StatefulSet extends Manifest {
  readonly spec: {
    readonly replicas: number;
    readonly ordinals?: { readonly start: number };
    readonly serviceName: string;
    readonly podManagementPolicy?: string;
    readonly template: { readonly spec: PodSpec };
    readonly volumeClaimTemplates: readonly [Manifest];
  };
}

interface Service extends Manifest {
  readonly spec: { readonly publishNotReadyAddresses?: boolean };
}

interface WithData extends Manifest {
  readonly data: Readonly<Record<string, string>>;
}

/** Contents by file name. */
export type Files = Readonly<Record<string, Buffer>>;

/** The objects of the release for one set of values. */
export class Chart {
  static readonly #rendered = new Map<string, Chart>();
  readonly statefulSet: StatefulSet;
  readonly #objects: readonly Manifest[];

  private constructor(objects: readonly Manifest[]) {
    this.#objects = objects;
    this.statefulSet = objects.find(({ kind }) => kind === "StatefulSet") as StatefulSet;
    const { podManagementPolicy, serviceName } = this.statefulSet.spec;
    const { publishNotReadyAddresses } = this.#find<Service>("Service", serviceName).spec;
    if (podManagementPolicy !== "Parallel" || publishNotReadyAddresses !== true)
      throw new Error(
        "the stand-in starts pods at once, and gives them names before they are ready",
      );
  }

  /** All charts have the secrets of the first one, as `helm upgrade` keeps them. */
  static of(values: Values): Chart {
    const key = JSON.stringify(values);
    const [first] = Chart.#rendered.values();
    const secrets = first ? first.#objects.filter(({ kind }) => kind === "Secret") : [];
    const chart =
      Chart.#rendered.get(key) ?? new Chart([...secrets, ...render(values, "store", NAMESPACE)]);
    Chart.#rendered.set(key, chart);
    return chart;
  }

  /** The files of a volume that is made from a ConfigMap or a secret. */
  filesOf({ name, configMap, secret }: VolumeSpec): Files {
    const source = configMap?.name ?? secret?.secretName;
    if (source === undefined) throw new Error(`the stand-in cannot make the volume ${name}`);
    const { data } = this.#find<WithData>(secret ? "Secret" : "ConfigMap", source);
    const encoding = secret ? "base64" : "utf8";
    return Object.fromEntries(
      Object.entries(data).map(([file, text]) => [file, Buffer.from(text, encoding)]),
    );
  }

  /** The files of the pods' volume with this name. */
  files(volume: string): Files {
    const { volumes } = this.statefulSet.spec.template.spec;
    return this.filesOf(volumes.find(({ name }) => name === volume) ?? { name: volume });
  }

  /** The lines of the members file, in the order of the pods. */
  get list(): string[] {
    return String(this.files("members")["members"]).trim().split("\n");
  }

  #find<T extends Manifest>(kind: string, name: string): T {
    const found = this.#objects.find((one) => one.kind === kind && one.metadata.name === name);
    if (found === undefined) throw new Error(`the chart has no ${kind} ${name}`);
    return found as T;
  }
}
