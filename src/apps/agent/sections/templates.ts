import { sep } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { isSameFile } from "../../../common/files/index.ts";
import { nameProblem } from "../../../client/directory/index.ts";
import { ALL_SERVICES } from "../../language/index.ts";
import {
  batchesOf,
  type LoadedTemplate,
  loadTemplate,
  renderOnce,
  type RunningTemplate,
  startTemplates,
  type TemplateOptions,
} from "../../templates/index.ts";
import { counter, gauge } from "../../shared/index.ts";
import { healthCheckOf, type HealthySettings, readHealthy } from "../checks/healthy.ts";
import type { Part, Running, Section } from "../part.ts";
import type { Setting } from "../setting.ts";

/** One item of the list. */
interface Entry extends LoadedTemplate {
  readonly healthySettings: HealthySettings | undefined;
  readonly drains: readonly Setting[];
}

/**
 * Reads the section `templates`, a list of files to render. Templates that have the same `reload`
 * command or the same `group` form one part. Any other template is a part of its own.
 */
export const read: Section = (list, _cluster, stateDir) => {
  const targets = new Set<string>();
  const reloads = new Map<string, TemplateOptions["reload"]>();
  const entries = list.list().map((setting) => ({ setting, given: readOptions(setting) }));
  const used = [list.file, ...entries.flatMap(({ given }) => localPathsOf(given))];
  const all = entries.map(({ setting, given }) => {
    const reserved = used.filter((path) => path.startsWith(given.target + sep));
    const loaded = readEntry(setting, { ...given, reserved, stateDir });
    const { options } = loaded;
    if (targets.has(options.target)) setting.fail(`${nameOf([options.target])} is a duplicate`);
    targets.add(options.target);
    const { group, reload } = options;
    if (group === undefined) return loaded;
    if (reloads.has(group) && !isDeepStrictEqual(reloads.get(group), reload)) {
      setting.fail(`the templates of the group ${group} must have the same reload`);
    }
    reloads.set(group, reload);
    return loaded;
  });
  return batchesOf(all).map(partOf);
};

const nameOf = (targets: readonly string[]): string => `the template for ${targets.join(" and ")}`;

function partOf(batch: readonly Entry[]): Part {
  const files = batch.map(({ options }) => options.target);
  return {
    name: nameOf(files),
    files,
    settings: batch.map(({ options, template, healthySettings }) => ({
      options,
      // The order of the patterns counts, but not when maps are compared.
      patterns: typeof options.mode === "object" && [...options.mode.keys()],
      text: template.text,
      healthySettings,
    })),
    drains: batch.flatMap(({ drains }) => drains),
    errors: batch.flatMap(({ template }) => template.error ?? []),
    start: ({ cluster, logger }) =>
      asRunning(startTemplates(batch.map(withCheck), cluster, logger), files),
    once: ({ cluster, logger }, once) => renderOnce(batch, cluster, { ...once, logger }),
  };
}

function withCheck({ healthySettings, drains: _drains, ...loaded }: Entry): LoadedTemplate {
  return { ...loaded, healthy: healthySettings && healthCheckOf(healthySettings) };
}

function localPathsOf({ target, source, files = {} }: TemplateOptions): string[] {
  return [target, ...(source === undefined ? [] : [source]), ...Object.values(files)];
}

function readEntry(setting: Setting, options: TemplateOptions): Entry {
  const loaded = setting.blame(() => loadTemplate(options));
  const healthy = setting.entries().get("healthy");
  if (!loaded.options.report) healthy?.fail("needs report: true or stages: true beside it");
  const drain = setting.entries().get("drain");
  if (healthy === undefined)
    drain?.fail("needs healthy beside it, to tell when the program is back");
  const drains = drain?.oneOrMore() ?? [];
  return { ...loaded, healthySettings: healthy && readHealthy(healthy), drains };
}

const TEMPLATE_ONLY = ["services", "env", "files", "vars", "min-instances"] as const;
const NOT_WITH_KEY = ["source", "source-key", "prefix", "min-keys", ...TEMPLATE_ONLY] as const;

function readOptions(setting: Setting): TemplateOptions {
  const keys = setting.keys({
    needed: ["target"],
    optional: [
      ...NOT_WITH_KEY,
      ...(["key", "mode", "owner", "check", "reload", "group", "timeout", "delay"] as const),
      ...(["report", "stages", "healthy", "drain", "drain-delay"] as const),
    ],
  });
  if (keys.key !== undefined) {
    for (const name of NOT_WITH_KEY) keys[name]?.fail("does not go with key, which copies a value");
  } else if (keys.source !== undefined) {
    keys["source-key"]?.fail("does not go with source: the template is a file or a key");
  } else if (keys["source-key"] === undefined) {
    if (keys.prefix === undefined)
      setting.fail(
        "the key source is missing; or give key to copy a value, or prefix for a folder",
      );
    for (const name of TEMPLATE_ONLY)
      keys[name]?.fail("needs source or source-key: without them, the keys are copied to a folder");
  }
  if (keys.drain === undefined) keys["drain-delay"]?.fail("needs drain beside it");
  const target = keys.target.path();
  if (isSameFile(target, setting.file)) keys.target.fail("the target would replace this file");
  return {
    source: keys.source?.path(),
    sourceKey: keys["source-key"]?.text(),
    key: keys.key?.text(),
    target,
    prefix: keys.prefix && readPrefix(keys.prefix),
    services: keys.services?.oneOrMore().map((name) => name.checked(serviceProblem)),
    env: keys.env?.oneOrMore().map((name) => name.text()),
    files:
      keys.files &&
      Object.fromEntries(Array.from(keys.files.entries(), ([name, path]) => [name, path.path()])),
    vars: keys.vars?.textsByName(),
    minKeys: keys["min-keys"]?.integer(),
    minInstances: keys["min-instances"]?.integer(),
    mode: keys.mode && readMode(keys.mode),
    owner: keys.owner?.text(),
    check: keys.check?.command(),
    reload: keys.reload?.command(),
    group: keys.group?.text(),
    timeoutMs: keys.timeout?.durationMs({ minMs: 1 }),
    delayMs: keys.delay?.durationMs(),
    report: keys.report?.bool(),
    stages: keys.stages?.bool(),
    drain: keys.drain?.oneOrMore().map((name) => name.checked(nameProblem)),
    drainDelayMs: keys["drain-delay"]?.durationMs(),
    cwd: setting.folder,
  };
}

function readPrefix(setting: Setting): TemplateOptions["prefix"] {
  return setting.isMap ? setting.textsByName() : setting.oneOrMore().map((one) => one.text());
}

function readMode(setting: Setting): TemplateOptions["mode"] {
  const bitsOf = (one: Setting): number => Number.parseInt(one.checked(modeProblem), 8);
  if (!setting.isMap) return bitsOf(setting);
  return new Map(Array.from(setting.entries(), ([pattern, one]) => [pattern, bitsOf(one)]));
}

const serviceProblem = (name: string): string | undefined =>
  name === ALL_SERVICES ? undefined : nameProblem(name);

const modeProblem = (text: string): string | undefined =>
  /^0?[0-7]{3}$/.test(text) ? undefined : "expected permissions in octal, such as 0640";

function asRunning(batch: readonly RunningTemplate[], targets: readonly string[]): Running {
  const metrics = ({ problem, writes, reloads }: RunningTemplate, target: string) => [
    gauge("quord_agent_template_failing", "Whether a file is behind.", problem !== undefined, {
      target,
    }),
    counter("quord_agent_template_writes_total", "Replacements of a file.", writes, { target }),
    counter("quord_agent_template_reloads_total", "Successful reloads.", reloads, { target }),
  ];
  return {
    metrics: () => batch.flatMap((template, i) => metrics(template, targets[i]!)),
    isFailing: () => batch.some(({ problem }) => problem !== undefined),
    close: () => batch[0]!.close(),
  };
}
