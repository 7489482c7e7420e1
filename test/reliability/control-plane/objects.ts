/** The objects of a cluster that runs many small services. Their sizes are like those of real ones. */
import { randomBytes } from "node:crypto";

const REGISTRY = "registry.example/shop";
export const GROUP = "example.com";

/** Random text, so that no store gains from compression. */
export const noise = (chars: number): string => randomBytes(chars / 2).toString("hex");

/** Most of a node's 6 KB is the list of its images. */
export function node(number: number): object {
  const name = `node-${number}`;
  const labels = {
    "kubernetes.io/hostname": name,
    "kubernetes.io/os": "linux",
    "topology.kubernetes.io/zone": `zone-${number % 3}`,
  };
  const capacity = { cpu: "16", memory: "64Gi", pods: "110" };
  const images = Array.from({ length: 30 }, (_, i) => ({
    names: [`${REGISTRY}/app-${i}@sha256:${noise(64)}`, `${REGISTRY}/app-${i}:1`],
    sizeBytes: 1e8,
  }));
  return { metadata: { name, labels }, status: { capacity, allocatable: capacity, images } };
}

/** The objects of one application, by the plural of their kind. Helm keeps its release in a Secret. */
export function application(
  name: string,
  replicas: number,
): Record<"configmaps" | "secrets" | "services" | "deployments", object> {
  const labels = {
    "app.kubernetes.io/name": name,
    "app.kubernetes.io/part-of": "shop",
    "app.kubernetes.io/managed-by": "Helm",
  };
  const metadata = { name, labels };
  const template = { metadata: { labels }, spec: podSpec(name) };
  return {
    configmaps: { metadata, data: { "app.yaml": noise(3_000) } },
    secrets: { metadata, stringData: { release: noise(30_000) } },
    services: { metadata, spec: { selector: labels, ports: [{ port: 80, targetPort: 8080 }] } },
    deployments: { metadata, spec: { replicas, selector: { matchLabels: labels }, template } },
  };
}

function podSpec(name: string): object {
  const probe = { httpGet: { path: "/healthz", port: 8080 } };
  const container = {
    name: "app",
    image: `${REGISTRY}/${name}:1`,
    ports: [{ containerPort: 8080 }],
    livenessProbe: probe,
    readinessProbe: probe,
    env: Array.from({ length: 10 }, (_, i) => ({ name: `SETTING_${i}`, value: noise(24) })),
    resources: { requests: { cpu: "100m", memory: "128Mi" }, limits: { memory: "256Mi" } },
    volumeMounts: [{ name: "config", mountPath: "/etc/app" }],
  };
  return { containers: [container], volumes: [{ name: "config", configMap: { name } }] };
}

/** A custom resource of an operator. Each field adds 600 bytes of documentation. */
export function definition(kind: string, fields: number): object {
  const plural = `${kind.toLowerCase()}s`;
  const properties = Object.fromEntries(
    Array.from({ length: fields }, (_, i) => [
      `field${i}`,
      { type: "string", description: noise(600) },
    ]),
  );
  const openAPIV3Schema = { type: "object", properties: { spec: { type: "object", properties } } };
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
  return {
    metadata: { name: `${plural}.${GROUP}` },
    spec: { group: GROUP, scope: "Cluster", names: { plural, kind }, versions },
  };
}

/** An object of the custom kind Report. Scanners for vulnerabilities write such large ones. */
export function report(name: string, bytes: number): object {
  const spec = { field0: noise(bytes) };
  return { apiVersion: `${GROUP}/v1`, kind: "Report", metadata: { name }, spec };
}
