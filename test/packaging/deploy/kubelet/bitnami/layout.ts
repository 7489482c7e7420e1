/** Real etcd in pods that have the layout of Bitnami's chart, but none of its scripts. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { needPeer } from "../../../../lib/binaries.ts";
import { freshFile } from "../../../../lib/daemon.ts";
import { Pki } from "../../../../lib/pki.ts";
import { eventually } from "../../../../lib/until.ts";
import type { Namespace } from "../namespace.ts";
import { makeImage } from "../node/images.ts";

export const RELEASE = "app";
export const NAME = "app-etcd";
export const PASSWORD = "kept-by-the-move";

export interface Layout {
  /** The version of Bitnami's chart. They differ in their labels, and in how they pass a password. */
  readonly chart: 8 | 12;
  readonly version: "3.5" | "3.6";
  readonly replicas: number;
  readonly auth: "jwt" | "simple" | "off";
  readonly hasTls: boolean;
  readonly isSubchart: boolean;
}

/** How clients reach the installed cluster. */
export interface Access {
  /** The URL of the Service. */
  readonly url: string;
  /** The URLs of the pods in the headless Service. */
  readonly podUrls: readonly string[];
  /** With TLS, it has the certificate `app`. */
  readonly pki: Pki | undefined;
  readonly hasUsers: boolean;
}

export const imageOf = ({ version }: Layout): string => `localhost/etcd:${version}`;

export const chartOf = ({ isSubchart }: Layout): string =>
  join(import.meta.dirname, isSubchart ? "app" : "app/charts/etcd");

/** The path of an archive that has etcd and its libraries. */
export function etcdImage(layout: Layout): string {
  const etcd = needPeer(`etcd-${layout.version}`);
  const libraries = execFileSync("ldd", [etcd], { encoding: "utf8" }).match(/\/\S+/g) ?? [];
  const files = Object.fromEntries([
    ["bin/etcd", { program: readFileSync(etcd) }],
    ...libraries.map((path) => [path.slice(1), { program: readFileSync(path) }]),
  ]);
  const config = { Entrypoint: ["etcd"], Env: ["PATH=/bin"], User: "1001" };
  return makeImage(imageOf(layout), files, config);
}

export function etcdctlFlags({ podUrls, pki, hasUsers }: Access): string[] {
  return [
    `--endpoints=${podUrls.join()}`,
    "--dial-timeout=1m",
    "--command-timeout=1m",
    ...(pki?.clientFlags("app") ?? []),
    ...(hasUsers ? [`--user=root:${PASSWORD}`] : []),
  ];
}

export const etcdctl = (access: Access): string =>
  [needPeer("etcdctl"), ...etcdctlFlags(access)].join(" ");

export async function install(namespace: Namespace, layout: Layout): Promise<Access> {
  const domain = `${namespace.name}.svc.cluster.local`;
  const urlOf = (host: string): string =>
    `http${layout.hasTls ? "s" : ""}://${host}.${domain}:2379`;
  const pods = Array.from({ length: layout.replicas }, (_, i) => `${NAME}-${i}.${NAME}-headless`);
  const hosts = [NAME, ...pods].map((host) => `DNS:${host}.${domain}`).join();
  const pki = layout.hasTls ? await issueCertificates(namespace, hosts) : undefined;
  const etcd = { ...layout, image: imageOf(layout), password: PASSWORD };
  const values = freshFile("values.json", JSON.stringify(layout.isSubchart ? { etcd } : etcd));
  await namespace.sh(`helm install ${RELEASE} ${chartOf(layout)} --values ${values} --wait`);
  const open = { url: urlOf(NAME), podUrls: pods.map(urlOf), pki, hasUsers: false };
  await eventually(() => namespace.sh(`${etcdctl(open)} endpoint health`));
  if (layout.auth === "off") return open;
  await namespace.sh(`${etcdctl(open)} user add root:${PASSWORD}; ${etcdctl(open)} auth enable`);
  return { ...open, hasUsers: true };
}

/** Each port has an authority of its own. Resolves with that of the clients. */
async function issueCertificates(namespace: Namespace, hosts: string): Promise<Pki> {
  const sides = { client: new Pki(), peer: new Pki() };
  for (const [side, pki] of Object.entries(sides)) {
    pki.issue("tls", { hosts });
    const files = ["ca.crt", "tls.crt", "tls.key"].map((file) => pki.path(file));
    await namespace.sh(`kubectl create secret generic ${side}-certs --from-file ${files.join()}`);
  }
  sides.client.issue("app");
  return sides.client;
}
