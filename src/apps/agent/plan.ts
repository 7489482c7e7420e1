import { hostname } from "node:os";
import { readFileInTime, readFileNow } from "../../common/files/index.ts";
import { LOG_LEVELS, type LogLevel } from "../../common/observe/index.ts";
import { TURN_INSTANCES_MAX } from "../../client/directory/index.ts";
import { machineProblem } from "../../client/rollouts/index.ts";
import { type ClusterSettings, readCluster } from "./cluster-settings.ts";
import type { Part, Section } from "./part.ts";
import { Setting } from "./setting.ts";

/**
 * The sections of the file. The code of a section is loaded only if the file has it. Sections start
 * in this order, servers first, so that an agent whose port is taken fails before it has written
 * anything.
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
  /** The directory for what outlasts a restart: the catalog of services, and the state of targets. */
  readonly stateDir: string | undefined;
  readonly logLevel: LogLevel | undefined;
  /** The name in reports. */
  readonly machine: string;
  readonly parts: readonly Part[];
}

/** Throws `FileError`, or the system's error if the file cannot be read. */
export async function readPlan(file: string): Promise<Plan> {
  return planOf(Setting.parse(file, readFileNow(file)));
}

/** The keys whose value is the path of a file or a folder that the agent reads. */
const FILE_KEY = /^(source|certs|cacert|cert|key)$|-file$/;
/** The keys of maps in which the user chooses the names. */
const FREE_MAP_KEY = /^(metadata|headers|vars|files|prefix|mode)$/;

/**
 * `readPlan` for a reload. The sections read their files synchronously, which would block a serving
 * agent on a hung disk. So each file is first read in the thread pool, and a read that hangs fails
 * the reload. The parts keep the state directory of the `running` agent.
 */
export async function readPlanAgain(file: string, running: Pick<Plan, "stateDir">): Promise<Plan> {
  const root = Setting.parse(file, await readFileInTime(file));
  for (const path of root.pathsUnder(FILE_KEY, { except: FREE_MAP_KEY })) {
    await readFileInTime(path).catch((error: NodeJS.ErrnoException) => {
      // Any other error is reported later by the file's section, with the line number.
      if (error.code === "ETIMEDOUT") throw error;
    });
  }
  return planOf(root, running);
}

async function planOf(root: Setting, running?: Pick<Plan, "stateDir">): Promise<Plan> {
  const sections = Object.keys(SECTIONS);
  for (const name of ["stages", "healthy", "drain"]) {
    const misplaced = root.entries().get(name);
    misplaced?.fail("belongs in an entry of templates: put it below target, indented as far");
  }
  const keys = root.keys({
    optional: ["cluster", "state-dir", "log-level", "machine", ...sections],
  });
  // A reload may meet a file that an editor has just emptied, and would withdraw all instances.
  if (sections.every((name) => keys[name] === undefined)) {
    root.fail(`the file has none of the sections ${sections.join(", ")}`);
  }
  const cluster = readCluster(keys["cluster"]);
  // systemd sets the variable for a unit with `StateDirectory=`.
  const stateDir = keys["state-dir"]?.path() ?? process.env["STATE_DIRECTORY"]?.split(":")[0];
  const used = running ?? { stateDir };
  const parts: Part[] = [];
  for (const [name, load] of Object.entries(SECTIONS)) {
    const setting = keys[name];
    if (setting !== undefined)
      parts.push(...(await (await load()).read(setting, cluster, used.stateDir)));
  }
  for (const { drains = [] } of parts) checkDrains(drains, parts);
  return {
    cluster,
    stateDir,
    logLevel: keys["log-level"]?.oneOf(LOG_LEVELS.slice(0, 4)),
    machine: keys["machine"]?.checked(machineProblem) ?? hostname(),
    parts,
  };
}

function checkDrains(names: readonly Setting[], parts: readonly Part[]): void {
  for (const name of names) {
    if (!parts.some(({ service }) => service === name.text()))
      name.fail(`the section services of this file has no instance of ${name.text()}`);
  }
  const { length } = parts.filter(({ service }) => names.some((name) => name.text() === service));
  if (length <= TURN_INSTANCES_MAX) return;
  names[0]!.fail(
    `this reload would drain ${length} instances, and can drain at most ${TURN_INSTANCES_MAX}: ` +
      "divide them among services with a reload each",
  );
}
