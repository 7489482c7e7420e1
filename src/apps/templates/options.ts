import { folderPrefix } from "../../client/core/index.ts";
import type { Selection } from "../../client/recipes/index.ts";
import { selectionProblem } from "../../client/rollouts/index.ts";
import { errnoText } from "../../common/base/index.ts";
import { isSameFile, matcherOf, ownerOf, readFileNow } from "../../common/files/index.ts";
import { ALL_SERVICES, type Mounted, Template, type Texts } from "../language/index.ts";
import type { HealthCheck } from "../programs/index.ts";
import type { Access, TargetSpec } from "../targets/index.ts";
import { copyFolder, copyKey, fromFile, fromSourceKey, type Maker } from "./contents.ts";

/** One template, as docs/reference/templates.md describes it. */
export interface TemplateOptions {
  /**
   * The path of the template. At most one of `source`, `sourceKey` and `key` is given. Without any
   * of them, the target is a folder that gets one file for each key under `prefix`.
   */
  readonly source?: string | undefined;
  /** The key whose value is the template. It sees only the services that `services` lists. */
  readonly sourceKey?: string | undefined;
  /** The key whose value is the file, byte for byte. It takes no other input. */
  readonly key?: string | undefined;
  /** The path of the file or folder to write. A symbolic link stays, and is followed. */
  readonly target: string;
  /**
   * The template sees these keys as `keys`, without the prefix. `shop` stands for `shop/`. In a list
   * the later prefix wins. A map makes each prefix a folder of `keys`.
   */
  readonly prefix?: string | readonly string[] | Texts | undefined;
  /** Services whose healthy instances are `services.NAME`. `*` is all. Default: the ones used. */
  readonly services?: readonly string[] | undefined;
  /** The environment variables that the template sees as `env.NAME`. */
  readonly env?: readonly string[] | undefined;
  /** Paths of secret files, by name. The template sees their texts as `files.NAME`. */
  readonly files?: Texts | undefined;
  /** Constant texts that the template sees as `vars.NAME`. */
  readonly vars?: Texts | undefined;
  /** With fewer keys, or fewer in one folder of a map of prefixes, the old file stays. Default: 1. */
  readonly minKeys?: number | undefined;
  /** A service with fewer healthy instances keeps its last list. Default: 1. */
  readonly minInstances?: number | undefined;
  /**
   * Permission bits. Default: 0o600 with `files`, and otherwise those of the old file. A new file
   * gets 0o600, or 0o640 if `owner` names a group and no user but root. A map has the bits for the
   * files that match each pattern, and a later pattern wins.
   */
  readonly mode?: number | ReadonlyMap<string, number> | undefined;
  /** `USER`, `USER:GROUP` or `:GROUP`, by name or number. Default: those of the old file. */
  readonly owner?: string | undefined;
  /**
   * A command that tests the new file or folder, whose path replaces `{file}` or `{folder}` in its
   * arguments. The old files are replaced only if the command succeeds.
   */
  readonly check?: readonly string[] | undefined;
  /** A command that runs after the file has changed. It is retried until it succeeds. */
  readonly reload?: readonly string[] | undefined;
  /** Files with the same name here, which must have the same `reload`, change all or not at all. */
  readonly group?: string | undefined;
  /** The time for one run of `check` or `reload`. Default: 30 s and 3 min. */
  readonly timeoutMs?: number | undefined;
  /** Changes within this time after the first one are written together. Default: 50 ms. */
  readonly delayMs?: number | undefined;
  /** Whether to store a report of which keys are in force. It needs `key` or `prefix`. */
  readonly report?: boolean | undefined;
  /** Whether a stage may give this machine other values than the keys have. It implies `report`. */
  readonly stages?: boolean | undefined;
  /** Services whose instances on this machine get no traffic from `reload` until `healthy` passes. */
  readonly drain?: readonly string[] | undefined;
  /** The time for clients to notice the drain, before `reload` runs. Default: 2 s. */
  readonly drainDelayMs?: number | undefined;
  /** Absolute paths within a target folder that no key may replace, such as the agent's own file. */
  readonly reserved?: readonly string[] | undefined;
  /** The working directory of `check` and `reload`. Default: that of this process. */
  readonly cwd?: string | undefined;
  /** The directory for the agent's own files. Default: the usual one of this user. */
  readonly stateDir?: string | undefined;
}

/** Validated options, together with the parsed template. */
export interface LoadedTemplate {
  readonly options: TemplateOptions;
  readonly template: Maker;
  readonly target: TargetSpec;
  /** Must pass before the file counts as in force. `--once` does not run it. */
  readonly healthy?: HealthCheck | undefined;
}

/**
 * Reads and parses a template, and checks its options. Needs no cluster. Throws an error for the
 * user. An error in the template's text begins with `FILE:LINE:COLUMN: `.
 */
export function loadTemplate(given: TemplateOptions): LoadedTemplate {
  if (given.stages && given.report === false)
    throw new Error("stages needs the reports: remove report: false");
  const { source, target, check, stateDir } = given;
  if (source && isSameFile(source, target))
    throw new Error("the target would replace the template");
  if (given.key === "") throw new Error("key is empty");
  if (given.sourceKey === "") throw new Error("source-key is empty");
  if (prefixesOf(given).some(({ prefix }) => prefix === "")) {
    throw new Error("prefix is empty: leave it out, or name the keys to follow");
  }
  const report = given.stages || given.report;
  if (report) checkReport(given);
  const mark = markOf(given);
  if (check !== undefined && !check.some((argument) => argument.includes(mark))) {
    const old = isFolder(given) ? "folder" : "file";
    throw new Error(`check needs ${mark} in an argument, or it would check the old ${old}`);
  }
  const { template, services } = makerOf(given);
  const options = { ...given, report, services };
  checkDrain(options);
  const spec: TargetSpec = {
    path: target,
    isFolder: isFolder(given),
    access: accessOf(given),
    noticesEdits: report === true,
    stateDir,
  };
  return { options, template, target: spec };
}

function accessOf({ mode = new Map(), owner = "", files }: TemplateOptions): Access {
  const forAll = typeof mode === "number" ? mode : files && 0o600;
  const modes: Access["modes"][number][] = [];
  if (forAll !== undefined) modes.push({ matches: () => true, mode: forAll });
  for (const [pattern, bits] of typeof mode === "number" ? [] : mode)
    modes.push({ matches: matcherOf([pattern]), mode: bits });
  return { ...ownerOf(owner), modes };
}

/** Whether the entry copies the keys of its prefix into a folder. */
export function isFolder({ source, sourceKey, key }: TemplateOptions): boolean {
  return (source ?? sourceKey ?? key) === undefined;
}

/** In the arguments of `check`, this stands for the path of the new file or folder. */
export const markOf = (options: TemplateOptions): string =>
  isFolder(options) ? "{folder}" : "{file}";

/** What makes the contents, and the services that it needs. */
function makerOf(
  options: TemplateOptions,
): { template: Maker } & Pick<TemplateOptions, "services"> {
  const { source, sourceKey, services, target } = options;
  if (sourceKey !== undefined)
    return {
      template: fromSourceKey(sourceKey, { ...options, services: services ?? [] }),
      services,
    };
  if (isFolder(options)) return { template: copyFolder(target, options.reserved) };
  if (source === undefined) return { template: copyKey(target) };
  const template = new Template(source, read(source), options);
  const isOpen = services?.includes(ALL_SERVICES) ?? true;
  const followed = isOpen ? [...new Set([...(services ?? []), ...template.services])] : services;
  return { template: fromFile(target, template), services: followed };
}

function checkReport(options: TemplateOptions): void {
  const selections = selectionsOf(options);
  if (selections.length === 0) {
    throw new Error(
      `${options.stages ? "stages" : "report"} needs a key or a prefix to report on: ` +
        "add the prefix of the keys that the template reads, as in prefix: shop/",
    );
  }
  const problem = selections.map(selectionProblem).find(Boolean);
  if (problem !== undefined) throw new Error(problem);
}

function checkDrain({ drain = [], services = [], reload }: TemplateOptions): void {
  if (drain.length === 0) return;
  if (reload === undefined) throw new Error("drain needs reload beside it");
  if (services.length === 0) return;
  // Two programs that list each other would drain in turn without end, and no agent sees both.
  throw new Error(
    "drain does not go with services, because each drain of a listed instance would cause " +
      "another one here: put the list of instances into a file of its own, without drain",
  );
}

/** All keys that an entry reads. */
export function selectionsOf(options: TemplateOptions): Selection[] {
  const { sourceKey } = options;
  const source = sourceKey === undefined ? [] : [{ prefix: sourceKey, isExact: true }];
  return [...prefixesOf(options), ...source];
}

/** The key, or each prefix with the folder of `keys` that stands for it; "" for `keys` itself. */
export function prefixesOf({ key, prefix = [] }: TemplateOptions): Omit<Mounted, "pairs">[] {
  if (key !== undefined) return [{ prefix: key, isExact: true, folder: "" }];
  const list = typeof prefix === "string" ? [prefix] : prefix;
  return Object.entries(list).map(([name, text]) => ({
    prefix: text && folderPrefix(text),
    folder: Array.isArray(list) ? "" : `${name}/`,
  }));
}

function read(source: string): Uint8Array {
  try {
    return readFileNow(source);
  } catch (error) {
    throw new Error(`${source}: ${errnoText(error as Error)}`, { cause: error });
  }
}
