/** The programs of a control plane on a store, and the kubelet's probes of them. */
import { writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { buildPeer } from "../../lib/binaries.ts";
import { needKubeApiServer, needKubeProgram } from "../../lib/conda.ts";
import { Pki } from "../../lib/pki.ts";
import { freePort } from "../../lib/processes.ts";
import { Api } from "./api.ts";
import { Component } from "./component.ts";
import type { Store } from "./store.ts";

/** Each of these works only while it holds the Lease of its name in `kube-system`. */
export const CONTROLLERS = ["kube-controller-manager", "kube-scheduler"] as const;

export const isController = (name: string): boolean => CONTROLLERS.some((one) => one === name);

/** The path of each program. kwok plays the kubelets of all nodes. */
export type Programs = Readonly<
  Record<"kube-apiserver" | (typeof CONTROLLERS)[number] | "kwok", string>
>;

/** kubeadm's readiness and liveness probes: the path, and the period in milliseconds. */
const PROBES = [
  ["/readyz", 1_000],
  ["/livez", 10_000],
] as const;
const PROBE_TIMEOUT_MS = 15_000;

/** The subject of each user's certificate. */
const USERS = {
  admin: "/O=system:masters/CN=admin",
  "kube-controller-manager": "/CN=system:kube-controller-manager",
  "kube-scheduler": "/CN=system:kube-scheduler",
} as const;

// Compactions and the expiry of events come sooner than by default, so that a short run has both.
const API_SERVER_FLAGS = `
  --etcd-compaction-interval=15s --event-ttl=1m
  --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --endpoint-reconciler-type=none
  --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction
  --enable-bootstrap-token-auth=true --service-cluster-ip-range=10.96.0.0/12
  --client-ca-file=ca.crt --tls-cert-file=server.crt --tls-private-key-file=server.key
  --service-account-key-file=server.crt --service-account-signing-key-file=server.key
  --service-account-issuer=https://localhost`;
const CONTROLLER_MANAGER_FLAGS = `
  --kubeconfig=kube-controller-manager.conf --secure-port=0 --leader-elect=true
  --controllers=*,bootstrapsigner,tokencleaner --flex-volume-plugin-dir=plugins
  --use-service-account-credentials=true --service-account-private-key-file=server.key
  --root-ca-file=ca.crt`;
const SCHEDULER_FLAGS = "--kubeconfig=kube-scheduler.conf --secure-port=0 --leader-elect=true";
const KWOK_FLAGS = `
  --kubeconfig=admin.conf --manage-all-nodes --node-lease-duration-seconds=40 --cidr=10.0.0.1/12`;

const words = (text: string): string[] => text.trim().split(/\s+/);

/** Installs or builds what is missing. That blocks, so call this before any member starts. */
export function needPrograms({ isNewest = false } = {}): Programs {
  return {
    "kube-apiserver": isNewest ? buildPeer("kube-apiserver") : needKubeApiServer(),
    "kube-controller-manager": needKubeProgram("kube-controller-manager"),
    "kube-scheduler": needKubeProgram("kube-scheduler"),
    kwok: buildPeer("kwok"),
  };
}

export interface PlaneOptions {
  readonly programs: Programs;
  /** The folder for the logs. */
  readonly logs: string;
  /** Called when a program has ended by itself, or a member has failed a probe. */
  readonly onIncident: (subject: string, what: string) => void;
}

export class Plane {
  readonly store: Store;
  readonly api: Api;
  readonly apiServer: Component;
  readonly #options: PlaneOptions;
  readonly #pki: Pki = new Pki("rsa");
  readonly #components: Component[] = [];
  readonly #timers: NodeJS.Timeout[] = [];

  /** Starts kube-apiserver, and waits until it is ready. */
  static async start(store: Store, options: PlaneOptions): Promise<Plane> {
    const plane = new Plane(store, await freePort(), options);
    await plane.api.get("/readyz");
    for (const [path, periodMs] of PROBES) {
      plane.#timers.push(setInterval(() => void plane.api.probe(path), periodMs));
    }
    return plane;
  }

  private constructor(store: Store, port: number, options: PlaneOptions) {
    this.store = store;
    this.#options = options;
    this.#pki.issue("server", { key: "rsa" });
    for (const [user, subject] of Object.entries(USERS)) {
      this.#pki.issue(user, { key: "rsa", subject });
      writeFileSync(this.#pki.path(`${user}.conf`), JSON.stringify(kubeconfig(user, port)));
    }
    this.api = new Api(port, this.#pki);
    const flags = [...words(API_SERVER_FLAGS), ...store.clientFlags, `--secure-port=${port}`];
    this.apiServer = this.#run("kube-apiserver", flags);
    for (const [path, periodMs] of PROBES) {
      this.#timers.push(setInterval(() => this.#probeMembers(path), periodMs));
    }
  }

  startControllers(): void {
    this.#run("kube-controller-manager", words(CONTROLLER_MANAGER_FLAGS));
    this.#run("kube-scheduler", words(SCHEDULER_FLAGS));
    const stages = join(import.meta.dirname, "kwok-stages.yaml");
    this.#run("kwok", [...words(KWOK_FLAGS), `--config=${stages}`]);
  }

  /** The members stop cleanly, so that a profiler in them writes its file. */
  async stop(): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    await Promise.all(this.#components.map((component) => component.kill()));
    this.api.close();
    for (const node of this.store.cluster.nodes) await node.stop();
    await this.store.cluster.stop();
  }

  #run(name: keyof Programs, flags: readonly string[]): Component {
    const { programs, logs, onIncident } = this.#options;
    const component = new Component({
      program: programs[name],
      flags,
      folder: this.#pki.folder,
      logFile: join(logs, `${name}.log`),
      onExit: (log) => onIncident(name, `has ended:\n${log}`),
    });
    this.#components.push(component);
    return component;
  }

  /** Like the kubelet, opens a new connection for each probe. */
  #probeMembers(path: string): void {
    const { cluster, probePorts } = this.store;
    for (const [at, { name }] of cluster.nodes.entries()) {
      const fail = (why: unknown): void => this.#options.onIncident(name, `fails ${path}: ${why}`);
      const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
      get({ host: "127.0.0.1", port: probePorts[at], path, agent: false, signal }, (answer) => {
        if (answer.resume().statusCode !== 200) fail(answer.statusCode);
      }).on("error", fail);
    }
  }
}

function kubeconfig(user: string, port: number): object {
  const cluster = { server: `https://127.0.0.1:${port}`, "certificate-authority": "ca.crt" };
  const certificate = { "client-certificate": `${user}.crt`, "client-key": `${user}.key` };
  return {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "test", cluster }],
    users: [{ name: user, user: certificate }],
    contexts: [{ name: "test", context: { cluster: "test", user } }],
    "current-context": "test",
  };
}
