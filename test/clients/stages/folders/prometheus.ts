/** Prometheus reads each file that `rules/*` matches, also one whose name begins with a dot. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Daemon } from "../../../lib/daemon.ts";
import { needProgram } from "../../../lib/system-programs.ts";
import { assertTree, readCheckout } from "../../../lib/clients/trees.ts";
import { PROBES } from "../programs.ts";
import { assertUndone } from "../scenarios.ts";
import { type Host, type Layout, MACHINE } from "./host.ts";

export const RULES_FILE = "shop.yml";

const rules = (group: string, expression = "up"): string =>
  `groups: [{name: ${group}, rules: [{record: ${group}, expr: "${expression}"}]}]\n`;

export async function deployRules(host: Host, layout: Layout): Promise<void> {
  const { repository } = host;
  const folder = join(host.dir, "etc/rules");
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(host.dir, "etc/prometheus.yml"), "rule_files: [rules/*]\n");
  await using prometheus = new Prometheus(host);
  await prometheus.restart();
  const settings = {
    check: [
      "sh",
      "-c",
      'find "$0" -type f -print0 | xargs -0 promtool check rules',
      host.placeholder,
    ],
    reload: ["curl", "-fsS", "-X", "POST", `http://127.0.0.1:${host.port}/-/reload`],
    healthy: { http: `127.0.0.1:${host.port}/-/ready`, ...PROBES },
  };
  await host.startAgent(folder, settings, layout(folder));
  const assertLoaded = async (group: string): Promise<void> => {
    assertTree(folder, readCheckout(repository.folder));
    assert.deepEqual(await prometheus.groups(), [group]);
  };

  repository.commit({ [RULES_FILE]: rules("first") });
  await host.deploy().endsAs("deployed");
  await assertLoaded("first");

  repository.commit({ [RULES_FILE]: rules("staged") });
  await host.stage();
  await assertLoaded("staged");
  await prometheus.restart();
  await assertLoaded("staged");
  await host.abort();
  repository.revert();
  await assertLoaded("first");

  repository.commit({ [RULES_FILE]: rules("refused", "up +") });
  await assertUndone(host.deploy(), MACHINE, /^check/);
  repository.revert();
  await prometheus.restart();
  await assertLoaded("first");
}

class Prometheus {
  readonly #host: Host;
  #daemon: Daemon | undefined;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Rejects if Prometheus cannot start with the files that its folder has now. */
  async restart(): Promise<void> {
    const { dir, port } = this.#host;
    await this.#daemon?.stop();
    this.#daemon = new Daemon(needProgram("prometheus"), [
      `--config.file=${dir}/etc/prometheus.yml`,
      `--storage.tsdb.path=${dir}/data`,
      `--web.listen-address=127.0.0.1:${port}`,
      "--web.enable-lifecycle",
    ]);
    await this.#daemon.until(async () => (await this.#host.get("/-/ready"))?.ok);
  }

  /** The names of the groups of rules that are in effect. */
  async groups(): Promise<string[]> {
    const response = await this.#host.get("/api/v1/rules");
    const { data } = (await response!.json()) as { data: { groups: { name: string }[] } };
    return data.groups.map(({ name }) => name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#daemon?.stop("SIGKILL");
  }
}
