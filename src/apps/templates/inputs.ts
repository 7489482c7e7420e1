import { hostname } from "node:os";
import { type Client, isTransient, StatusError } from "../../client/core/index.ts";
import type { CatalogView } from "../../client/directory/index.ts";
import { type FurtherKeys, PrefixCopy, type TextPair } from "../../client/recipes/index.ts";
import {
  type Demand,
  type FileReport,
  type Reporter,
  stateOf,
} from "../../client/rollouts/index.ts";
import { isFileRecord, quoteText } from "../../common/base/index.ts";
import { rawEnv } from "../../common/command-line/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import {
  ALL_SERVICES,
  type Listed,
  type Mounted,
  type Snapshot,
  type Texts,
} from "../language/index.ts";
import type { Drainer } from "../programs/index.ts";
import { followFiles } from "./files.ts";
import { LastLists, type Lists } from "./last-lists.ts";
import { prefixesOf, selectionsOf, type TemplateOptions } from "./options.ts";
import { type Choice, Stages } from "./stages.ts";

const NOT_EMPTIED =
  "; the present file may still list some: delete it or set min-instances: 0 to write it without them";
const HALF_WRITTEN =
  " are changing in parts; if that deployment has stopped, finish it with quordctl deploy " +
  "--continue, or deploy again";

export interface Sources {
  readonly client: Client;
  /** The name by which a stage means this machine. */
  readonly machine: string;
  /** Why no file may be made of what the cluster answers at present. Undefined if files may be. */
  readonly distrust?: string | undefined;
  /** Called only for templates that use services, so others need no right to read the directory. */
  catalog(): CatalogView;
  /** Called only for templates with `report`. */
  reporter(): Reporter;
  /** Used only for templates with `drain`. */
  readonly drains?: Drainer;
}

/** Which keys a reading has, as a report tells it. */
export interface ReadKeys {
  /** They have no numbers if the reading has staged values, or the keys are half written. */
  readonly states: FileReport["keys"];
  /** See `PrefixCopy`. */
  readonly sameHistory: AbortSignal;
}

/**
 * The result of reading a template's inputs. `cause` says what is missing. For `ready` and `short`,
 * it names the services that have too few instances. `demand` is what a stage asks of this
 * machine, if the keys could be read.
 */
export type Reading = {
  readonly demand?: Demand | undefined;
  /** Set if the reading is `ready`, or if the keys themselves give no file. */
  readonly keys?: ReadKeys;
} & (
  | {
      readonly kind: "ready";
      readonly snapshot: Snapshot;
      readonly keys: ReadKeys;
      readonly cause?: string | undefined;
    }
  /** A read is in progress, or the catalog is stale (the catalog's owner logs that). */
  | { readonly kind: "waiting"; readonly cause?: undefined }
  /**
   * Keys or files cannot be read, or there are too few keys, or instances for a group or stage.
   * `isOutage` says that the cause is no failure of this machine, as while keys change in parts.
   */
  | { readonly kind: "lacking"; readonly cause: string; readonly isOutage?: boolean }
  /** This file waits for more instances. The other files of its group may still be written. */
  | { readonly kind: "short"; readonly cause: string | undefined }
);

export const isStagedReading = ({ demand }: Reading): boolean =>
  demand?.assignment.kind === "staged";

/**
 * The inputs of templates with one `reload`. If read without an `await` between them, all
 * show one revision. Until the signal aborts, `onChange` is called when an input may have changed.
 */
export function inputsOf(
  all: readonly TemplateOptions[],
  from: Sources,
  { signal, logger }: Pick<Shared, "signal" | "logger">,
  onChange: () => void,
): Inputs[] {
  const stages = new Stages(all, from.machine);
  const selections = [...all.flatMap(selectionsOf), ...stages.records];
  const further: FurtherKeys | undefined =
    stages.records.length + stages.progress.length === 0
      ? undefined
      : (under) => [...stages.values(under), ...stages.progress];
  const keys = new PrefixCopy(from.client, selections, signal, onChange, further);
  const shared = { from, keys, stages, signal, logger };
  return all.map((options) => new Inputs(options, shared, onChange));
}

/** What the templates of one batch have in common. */
interface Shared {
  readonly from: Sources;
  readonly keys: PrefixCopy;
  readonly stages: Stages;
  readonly signal: AbortSignal;
  readonly logger: Logger;
}

/** The inputs of one template. `read` decides whether they suffice to render the file. */
export class Inputs {
  /** Why the stage may not be read, as of the last `read` that has got the keys. */
  stageRefusal: string | undefined;
  readonly #from: Sources;
  readonly #stages: Stages;
  readonly #logger: Logger;
  readonly #options: TemplateOptions;
  readonly #keys: PrefixCopy;
  readonly #onChange: () => void;
  /** The texts of the secret files, or the error of a failed read. Undefined at first. */
  #files: Texts | string | undefined;
  #catalog: CatalogView | undefined;
  #last: LastLists | undefined;

  constructor(
    options: TemplateOptions,
    { from, keys, stages, signal, logger }: Shared,
    onChange: () => void,
  ) {
    this.#from = from;
    this.#stages = stages;
    this.#logger = logger;
    [this.#options, this.#keys, this.#onChange] = [options, keys, onChange];
    const { files, services = [] } = options;
    if (files) void followFiles(files, signal, (state) => ((this.#files = state), onChange()));
    if (services.length === 0) return;
    const catalog = (this.#catalog = from.catalog());
    let wasStale = catalog.isStale;
    const unsubscribe = catalog.subscribe((changed) => {
      if (wasStale || services.some((it) => it === ALL_SERVICES || changed.has(it))) onChange();
      wasStale = catalog.isStale;
    });
    signal.addEventListener("abort", unsubscribe);
  }

  /**
   * Reads the current inputs. With `mayHold`, a service with too few instances is given its last
   * sufficient list, so that the file can usually still be written; `#services` has the exceptions.
   * `hasFile` says whether the target exists.
   */
  read({ mayHold = false, hasFile = true } = {}): Reading {
    const { env: names, vars, sourceKey, stages: takesStages } = this.#options;
    const [selections, copy, files] = [selectionsOf(this.#options), this.#keys, this.#files];
    if (mayHold && this.#catalog) this.#last ??= new LastLists(this.#options, this.#onChange);
    const { distrust } = this.#from;
    if (distrust !== undefined) return { kind: "lacking", cause: distrust };
    const needed = [...selections, ...(takesStages ? this.#stages.needs(copy) : [])];
    for (const one of needed) {
      const failure = copy.failureOf(one);
      if (failure === undefined) continue;
      const what = `${one.isExact ? "the key" : "the keys under"} ${quoteText(one.prefix)}`;
      const isOutage = failure instanceof StatusError && isTransient(failure);
      return { kind: "lacking", cause: `cannot read ${what}: ${failure.message}`, isOutage };
    }
    if (typeof files === "string") return { kind: "lacking", cause: files };
    const isLoading = (this.#options.files && !files) || (this.#last && !this.#last.lists);
    // A stale catalog comes from a cache file, which may be older than the existing target file.
    const isStale = this.#catalog?.isStale || needed.some((one) => copy.isStale(one));
    if (isLoading || isStale) return { kind: "waiting" };
    const folder = this.#stages.halfWrittenFor(this.#options, copy);
    if (folder !== undefined) return this.#halfWritten(folder);
    const choice: Choice = takesStages
      ? this.#stages.choose(this.#options, copy)
      : { under: (one) => copy.under(one) };
    const { under, demand } = choice;
    const isStaged = demand?.assignment.kind === "staged";
    this.#noteRefusal(choice.refusal);
    if (demand?.problem !== undefined) return { kind: "lacking", cause: demand.problem, demand };
    const states = isStaged ? selections : selections.map((one) => stateOf(one, under(one)));
    const read: ReadKeys = { states, sameHistory: copy.sameHistory };
    const lackOfKeys = this.#lackOfKeys(choice);
    if (lackOfKeys !== undefined) return { kind: "lacking", cause: lackOfKeys, keys: read, demand };
    const keys = prefixesOf(this.#options).map((it) => Object.assign(it, { pairs: under(it) }));
    const source = sourceKey && under({ prefix: sourceKey, isExact: true })[0]!.value;
    const { services, shortage: cause } = this.#services({ hasFile });
    if (services === undefined) {
      // The other files of its group must not take a stage without this one.
      const kind = this.#options.group === undefined && !isStaged ? "short" : "lacking";
      return { kind, cause: cause!, demand };
    }
    const env = names && environmentOf(names);
    const snapshot = { keys, source, services, local: { env, vars, files } };
    return { kind: "ready", snapshot, keys: read, cause, demand };
  }

  /**
   * The files stay while keys change in parts. But a stage can fail over keys that an abandoned one
   * has left half written, and its files must then go back as if there were too few keys.
   */
  #halfWritten(folder: string): Reading {
    const options = this.#options;
    const copy = this.#keys;
    const cause = `the keys under ${quoteText(folder)}${HALF_WRITTEN}`;
    if (!this.#stages.isReturning(folder, copy)) return { kind: "lacking", cause, isOutage: true };
    const demand = options.stages ? this.#stages.choose(options, copy).demand : undefined;
    const keys = { states: selectionsOf(options), sameHistory: copy.sameHistory };
    return { kind: "lacking", cause, keys, demand: demand && { ...demand, addsKeys: false } };
  }

  /** Why there are too few keys to write the target; undefined if there are enough. */
  #lackOfKeys({ under }: Choice): string | undefined {
    const missing = selectionsOf(this.#options).find((it) => it.isExact && under(it).length === 0);
    if (missing !== undefined) return `the key ${namesOf([missing])} does not exist`;
    const { minKeys = 1 } = this.#options;
    for (const merged of Map.groupBy(prefixesOf(this.#options), ({ folder }) => folder).values()) {
      const count = merged.flatMap((one) =>
        under(one).filter((it) => one.isExact || isCounted(it)),
      ).length;
      if (count < minKeys) return `keys under ${namesOf(merged)}: ${count}, min-keys: ${minKeys}`;
    }
    return undefined;
  }

  #noteRefusal(error: string | undefined): void {
    if (error === this.stageRefusal) return;
    const { target } = this.#options;
    if (error === undefined) this.#logger.info("the file takes stages again", { target });
    else this.#logger.warn("the file takes no stages", { target, error });
    this.stageRefusal = error;
  }

  /** The lists of instances to render. If the result has no `services`, the file must wait. */
  #services({ hasFile }: { hasFile: boolean }): {
    readonly services?: Lists;
    readonly shortage?: string;
  } {
    const { services: wanted = [], minInstances } = this.#options;
    const [min, last] = [minInstances ?? 1, this.#last];
    const healthy = (name: string): readonly Listed[] => this.#catalog!.healthy(name);
    const isEnough = (name: string): boolean => healthy(name).length >= min;
    const named = wanted.filter((name) => name !== ALL_SERVICES);
    const hasAll = named.length < wanted.length;
    const names = hasAll
      ? [...this.#catalog!.names()].filter(isEnough).concat(named).sort()
      : named;
    const services = new Map(
      names.map((name) => [name, isEnough(name) ? healthy(name) : (last?.lists!.get(name) ?? [])]),
    );
    const filled = [...services].filter(([, list]) => list.length >= min);
    if (last && (!hasFile || filled.length === services.size)) last.isComplete = true;
    if (min > 0) last?.set(new Map(filled.filter(([name]) => named.includes(name))));
    const counts = named.filter((it) => !isEnough(it)).map((it) => `${it}: ${healthy(it).length}`);
    if (hasAll && services.size === 0 && min > 0) counts.push("any service: 0");
    if (counts.length === 0) return { services };
    const shortage = `healthy instances of ${counts.join(", of ")}, min-instances: ${min}`;
    // A service that is short and has no last list is rendered as empty, if at least one other
    // service has a list. With `minInstances` set, the file waits until every service has one.
    const needed = minInstances === undefined ? 1 : Math.max(services.size, 1);
    if (last === undefined || filled.length < needed) return { shortage };
    return last.isComplete ? { services, shortage } : { shortage: shortage + NOT_EMPTIED };
  }
}

/** A file record or a folder marker does not count for `min-keys`. */
function isCounted({ name, value }: TextPair): boolean {
  return !name.endsWith("/") || (value !== "" && !isFileRecord(name));
}

/** A shell sets `HOSTNAME` but does not export it, so a service seldom has that variable. */
function environmentOf(names: readonly string[]): Texts {
  const all = Object.entries({ HOSTNAME: hostname(), ...rawEnv(process.env) });
  return Object.fromEntries(all.filter(([name]) => names.includes(name))) as Texts;
}

function namesOf(all: readonly Pick<Mounted, "prefix">[]): string {
  return all.map(({ prefix }) => quoteText(prefix)).join(", ");
}
