import { readFileInTime, readFileNow } from "../../common/files/index.ts";
import { LOG_LEVELS, type LogLevel } from "../../common/observe/index.ts";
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
  return planOf(Setting.parse(file, readFileNow(file)));
}

/** The keys that name a file which is read. */
const FILE_KEY = /^(source|cacert|cert|key)$|-file$/;
/** The keys of maps in which the user chooses the names. */
const FREE_MAP_KEY = /^(metadata|headers|vars|files|prefix)$/;

/**
 * The same for an agent that serves. The sections read their files on the event loop, so each is
 * tried in the thread pool first, and one that hangs fails the reload.
 */
export async function readPlanAgain(file: string): Promise<Plan> {
  const root = Setting.parse(file, await readFileInTime(file));
  for (const path of root.pathsUnder(FILE_KEY, { except: FREE_MAP_KEY })) {
    await readFileInTime(path).catch((error: NodeJS.ErrnoException) => {
      // Its section reports any other error, with the line.
      if (error.code === "ETIMEDOUT") throw error;
    });
  }
  return planOf(root);
}

async function planOf(root: Setting): Promise<Plan> {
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
