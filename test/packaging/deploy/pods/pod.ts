/** What a kubelet does for one pod: it projects files, probes the container, and restarts it. */
import { get } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { dropDir, freshDir } from "../../../lib/processes.ts";
import type { Chart, PodSpec, Probe } from "./chart.ts";
import { type Container, prepareContainer } from "./container.ts";
import type { Sandbox } from "./network.ts";
import { project } from "./volumes.ts";

/** Probes come this many times as often as the chart asks, so that events are short. */
const PROBE_HASTE = 10;
const RESTART_PAUSE_MS = 200;
/** The defaults of Kubernetes. */
const GRACE_SECONDS = 30;
const FILE_MODE = 0o644;

/** How a pod ends: by SIGTERM, by SIGKILL, or with its node, of which its peers get no sign. */
export type Ending = "stopped" | "killed" | "vanished";

export interface PodOptions {
  readonly name: string;
  readonly host: string;
  readonly chart: Chart;
  readonly sandbox: Sandbox;
  /** The folder of the pod's persistent volume. */
  readonly volume: string;
  readonly onLine: (line: string) => void;
}

export interface Page {
  /** 0 if there was no answer; `body` then has the cause. */
  readonly status: number;
  readonly body: string;
}

export class Pod {
  readonly name: string;
  readonly host: string;
  readonly address: string;
  readonly spec: PodSpec;
  /** Whether the last readiness probe has passed. */
  isReady = false;
  /** The exit code or signal of each container that has ended before the pod was deleted. */
  readonly exits: string[] = [];
  readonly #options: PodOptions;
  readonly #dir = freshDir();
  readonly #supervising: Promise<void>;
  #container!: Container;
  #isDeleted = false;

  constructor(options: PodOptions) {
    const { name, host, chart, sandbox, volume } = options;
    const { template, volumeClaimTemplates } = chart.statefulSet.spec;
    this.#options = options;
    this.name = name;
    this.host = host;
    this.address = sandbox.address;
    this.spec = template.spec;
    this.sync(chart);
    const volumes = new Map(this.spec.volumes.map((one) => [one.name, this.#folderOf(one.name)]));
    volumes.set(volumeClaimTemplates[0].metadata.name, volume);
    const start = prepareContainer({ ...options, spec: this.spec, dir: this.#dir, volumes });
    this.#supervising = this.#supervise(start);
  }

  /** Updates the volumes that are made from ConfigMaps and secrets. */
  sync(chart: Chart): void {
    if (this.#isDeleted) return;
    const group = this.spec.securityContext.fsGroup;
    for (const volume of this.spec.volumes) {
      const mode = (volume.secret ?? volume.configMap)?.defaultMode ?? FILE_MODE;
      project(this.#folderOf(volume.name), chart.filesOf(volume), { group, mode });
    }
  }

  signal(signal: NodeJS.Signals): Promise<void> {
    return this.#container.signal(signal);
  }

  /** Rejects if the container had to be killed at the end of its grace period. */
  async delete(ending: Ending): Promise<void> {
    const { sandbox } = this.#options;
    this.#isDeleted = true;
    if (ending === "vanished") await sandbox.silence();
    const isInTime = await this.#end(ending === "stopped" ? "SIGTERM" : "SIGKILL");
    await this.#supervising;
    await sandbox.remove();
    dropDir(this.#dir);
    if (!isInTime) throw new Error(`${this.name} did not stop within its grace period`);
  }

  portOf(name: string): number {
    return this.spec.containers[0].ports.find((port) => port.name === name)!.containerPort;
  }

  /** Gets a page over a new connection, as a probe does. Never rejects. */
  page(port: string, path: string, timeoutMs: number): Promise<Page> {
    const signal = AbortSignal.timeout(timeoutMs);
    const request = { host: this.address, port: this.portOf(port), path, agent: false, signal };
    return new Promise<Page>((resolve, reject) => {
      get(request, (response) => {
        text(response).then((body) => resolve({ status: response.statusCode!, body }), reject);
      }).on("error", reject);
    }).catch((error: Error) => ({ status: 0, body: error.message }));
  }

  async passes({ httpGet, timeoutSeconds }: Probe): Promise<boolean> {
    const { status } = await this.page(httpGet.port, httpGet.path, timeoutSeconds * 1_000);
    return status >= 200 && status < 400;
  }

  #folderOf(volume: string): string {
    return join(this.#dir, "volumes", volume);
  }

  async #supervise(start: () => Container): Promise<void> {
    while (!this.#isDeleted) {
      this.#container = start();
      void this.#probe(this.#container);
      const exit = await this.#container.exited;
      this.isReady = false;
      this.#options.onLine(`the container has ended: ${exit}`);
      if (this.#isDeleted) return;
      this.exits.push(exit);
      await sleep(RESTART_PAUSE_MS);
    }
  }

  async #probe(container: Container): Promise<void> {
    const [{ startupProbe, livenessProbe, readinessProbe }] = this.spec.containers;
    if (!(await this.#staysAlive(container, startupProbe))) return;
    void (async () => {
      for (; container.isRunning; await pauseOf(readinessProbe))
        this.isReady = (await this.passes(readinessProbe)) && container.isRunning;
    })();
    while (await this.#staysAlive(container, livenessProbe)) await pauseOf(livenessProbe);
  }

  /**
   * Repeats a probe until it passes. If it fails for as long as the chart allows, the container is
   * stopped. That time is not shortened, so a slow machine causes no restart.
   */
  async #staysAlive(container: Container, probe: Probe): Promise<boolean> {
    const end = performance.now() + probe.failureThreshold * probe.periodSeconds * 1_000;
    for (; container.isRunning && performance.now() < end; await pauseOf(probe))
      if (await this.passes(probe)) return true;
    if (!container.isRunning) return false;
    this.#options.onLine(`the probe of ${probe.httpGet.path} has failed`);
    await this.#end("SIGTERM");
    return false;
  }

  /** Resolves with whether the container has ended within the grace period. */
  async #end(signal: NodeJS.Signals): Promise<boolean> {
    const container = this.#container;
    const graceMs = (this.spec.terminationGracePeriodSeconds ?? GRACE_SECONDS) * 1_000;
    await container.signal(signal);
    const isInTime = await Promise.race([container.exited.then(() => true), sleep(graceMs, false)]);
    await container.signal("SIGKILL");
    return isInTime;
  }
}

function pauseOf({ periodSeconds }: Probe): Promise<void> {
  return sleep((periodSeconds * 1_000) / PROBE_HASTE);
}
