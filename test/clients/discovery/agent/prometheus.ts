import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../lib/binaries.ts";
import { Daemon, freshFile } from "../../../lib/daemon.ts";
import { freePort, freshDir } from "../../../lib/processes.ts";
import { needProgram } from "../../../lib/system-programs.ts";

const PROMETHEUS = needProgram("prometheus");
const GUIDE = readFileSync(join(ROOT, "docs/guides/discovery.md"), "utf8");

interface Answer {
  readonly data: { readonly result: { metric: Record<string, string>; value: [number, string] }[] };
}

/** A real Prometheus with the settings of the guide, at a faster pace. */
export class Prometheus {
  readonly daemon: Daemon;
  readonly #address: string;

  private constructor(address: string, agent: string) {
    const jobs = /^scrape_configs:[^`]*/m
      .exec(GUIDE)![0]
      .replaceAll("127.0.0.1:8500", agent)
      .replace("refresh_interval: 5s", "refresh_interval: 1s");
    const file = freshFile("prometheus.yml", `global: {scrape_interval: 1s}\n${jobs}`);
    this.#address = address;
    this.daemon = new Daemon(PROMETHEUS, [
      `--config.file=${file}`,
      `--storage.tsdb.path=${freshDir()}`,
      `--web.listen-address=${address}`,
    ]);
  }

  static async start(agent: string): Promise<Prometheus> {
    return new Prometheus(`127.0.0.1:${await freePort()}`, agent);
  }

  /** Waits until a query has these results, each as `INSTANCE=VALUE`. */
  async shows(query: string, expected: readonly string[]): Promise<void> {
    await this.daemon.until(async () => String(await this.#ask(query)) === String(expected));
  }

  async #ask(query: string): Promise<string[]> {
    const url = `http://${this.#address}/api/v1/query?${new URLSearchParams({ query })}`;
    const response = await fetch(url).catch(() => undefined);
    if (response?.ok !== true) return [];
    const { data } = (await response.json()) as Answer;
    return data.result.map(({ metric, value }) => `${metric["instance"]}=${value[1]}`).sort();
  }
}
