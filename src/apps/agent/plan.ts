import { LOG_LEVELS, type LogLevel } from "../../common/observe/index.ts";
import { readFile } from "../../wire/tls/index.ts";
import { type ClusterSettings, readCluster } from "./cluster-settings.ts";
import type { Part, Section } from "./part.ts";
import { Setting } from "./setting.ts";

/**
 * The sections of the file. The code of each is loaded only if the file has it. They start in this
 * order, so that an agent whose port is taken has not yet written anything.
 */
const SECTIONS: Readonly<Record<string, () => Promise<{ readonly read: Section }>>> = {
  dns: () => import("./sections/dns.ts"),
  http: () => import("./sections/http.ts"),
  proxy: () => import("./sections/proxy.ts"),
  templates: () => import("./sections/templates.ts"),
  services: () => import("./sections/services.ts"),
};

/** What a file asks for. */
export interface Plan {
  readonly cluster: ClusterSettings;
  /** Where the copy of the directory outlives the process. */
  readonly stateDir: string | undefined;
  readonly logLevel: LogLevel;
  readonly parts: readonly Part[];
}

/** Throws `FileError`, or the system's error if the file cannot be read. */
export async function readPlan(file: string): Promise<Plan> {
  const root = Setting.parse(file, readFile(file));
  const sections = Object.keys(SECTIONS);
  const keys = root.keys({ optional: ["cluster", "state-dir", "log-level", ...sections] });
  // A reload may meet a file that an editor has just emptied, and would withdraw all instances.
  if (sections.every((name) => keys[name] === undefined)) {
    root.fail(`the file has none of the sections ${sections.join(", ")}`);
  }
  const cluster = readCluster(keys["cluster"]);
  const parts: Part[] = [];
  for (const [name, load] of Object.entries(SECTIONS)) {
    const setting = keys[name];
    if (setting !== undefined) parts.push(...(await (await load()).read(setting, cluster)));
  }
  return {
    cluster,
    // systemd sets the variable for a unit with `StateDirectory=`.
    stateDir: keys["state-dir"]?.path() ?? process.env["STATE_DIRECTORY"]?.split(":")[0],
    logLevel: keys["log-level"]?.oneOf(LOG_LEVELS.slice(0, 4)) ?? "info",
    parts,
  };
}
