/** The fields of Kubernetes' objects that a node reads. The API server has filled in the defaults. */
import type { Stored } from "../api-server.ts";

export const NAMESPACE = "default";
/** The path of the namespace's core objects. */
export const CORE = `/api/v1/namespaces/${NAMESPACE}`;
/** The domain of the namespace's services. */
export const DOMAIN = `${NAMESPACE}.svc.cluster.local`;

export interface Probe {
  readonly httpGet?: { readonly path: string; readonly port: string };
  readonly tcpSocket?: { readonly port: string };
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

export interface ContainerSpec {
  readonly name: string;
  readonly image: string;
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly env?: readonly {
    readonly name: string;
    readonly value?: string;
    readonly valueFrom?: { readonly fieldRef?: { readonly fieldPath: string } };
  }[];
  readonly envFrom?: readonly { readonly secretRef: { readonly name: string } }[];
  readonly ports?: readonly { readonly name: string; readonly containerPort: number }[];
  readonly startupProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly readinessProbe?: Probe;
  readonly volumeMounts?: readonly {
    readonly name: string;
    readonly mountPath: string;
    readonly readOnly?: boolean;
  }[];
}

export interface VolumeSpec {
  readonly name: string;
  readonly configMap?: { readonly name: string; readonly defaultMode: number };
  readonly secret?: { readonly secretName: string; readonly defaultMode: number };
  readonly persistentVolumeClaim?: { readonly claimName: string };
  readonly emptyDir?: object;
}

export interface PodObject extends Stored {
  readonly spec: {
    readonly subdomain?: string;
    readonly initContainers?: readonly ContainerSpec[];
    readonly containers: readonly [ContainerSpec];
    readonly volumes?: readonly VolumeSpec[];
    readonly securityContext: {
      readonly runAsUser: number;
      readonly runAsGroup: number;
      readonly fsGroup: number;
    };
    readonly restartPolicy: "Always" | "OnFailure" | "Never";
    readonly terminationGracePeriodSeconds: number;
  };
  readonly status: {
    readonly conditions?: readonly { readonly type: string; readonly status: string }[];
  };
}

/** A ConfigMap, or a secret, whose values are in base64. */
export interface WithData extends Stored {
  readonly data?: Readonly<Record<string, string>>;
}

export interface Service extends Stored {
  readonly spec: {
    /** "None" for a headless service. */
    readonly clusterIP: string;
    readonly selector?: object;
    readonly ports: readonly { readonly name: string; readonly port: number }[];
  };
}

/** The pods to which the service of the same name leads. */
export interface Endpoints extends Stored {
  readonly subsets?: readonly {
    readonly addresses?: readonly { readonly ip: string; readonly hostname?: string }[];
    readonly ports: readonly { readonly name: string; readonly port: number }[];
  }[];
}
