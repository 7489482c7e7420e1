import type { Client } from "../../client/core/index.ts";
import type { CatalogView } from "../../client/directory/index.ts";
import { quoteText } from "../../common/base/index.ts";
import { Keys } from "./keys.ts";
import type { TemplateOptions } from "./options.ts";
import type { Snapshot } from "./variables.ts";

export interface Sources {
  readonly client: Client;
  /** Called only for a template with services: others need no right to read the directory. */
  catalog(): CatalogView;
}

export type Reading =
  | { readonly kind: "ready"; readonly snapshot: Snapshot }
  /** A read is under way, or the catalog is stale, which its owner reports. */
  | { readonly kind: "waiting" }
  /** The keys cannot be read, or there are fewer keys or instances than the template asks for. */
  | { readonly kind: "lacking"; readonly cause: string };

/** The inputs of the templates of a group. */
export function inputsOf(
  all: readonly TemplateOptions[],
  from: Sources,
  signal: AbortSignal,
  onChange: () => void,
): Inputs[] {
  return all.map((options) => new Inputs(options, from, signal, onChange));
}

/** The keys and the services of one template, and the rule for when they may become a file. */
export class Inputs {
  readonly #options: TemplateOptions;
  readonly #catalog: CatalogView | undefined;
  readonly #keys: Keys | undefined;

  /** Until the signal is aborted, `onChange` is called when `read` may have a new answer. */
  constructor(options: TemplateOptions, from: Sources, signal: AbortSignal, onChange: () => void) {
    const { prefix, services = [] } = options;
    const { client } = from;
    this.#options = options;
    this.#keys = prefix === undefined ? undefined : new Keys(client, prefix, signal, onChange);
    if (services.length === 0) return;
    const catalog = (this.#catalog = from.catalog());
    let wasStale = catalog.isStale;
    const unsubscribe = catalog.subscribe((changed) => {
      if (wasStale || services.some((name) => changed.has(name))) onChange();
      wasStale = catalog.isStale;
    });
    signal.addEventListener("abort", unsubscribe);
  }

  read(): Reading {
    const { prefix = "", services: names = [], minKeys = 1, minInstances = 1 } = this.#options;
    const keys = this.#keys;
    if (keys?.failure !== undefined) {
      return lacking(`cannot read the keys under ${quoteText(prefix)}: ${keys.failure}`);
    }
    // The catalog's cache file may be older than the file that an earlier agent has written.
    if (keys?.isStale || this.#catalog?.isStale) return { kind: "waiting" };
    const pairs = keys?.pairs() ?? [];
    if (keys !== undefined && pairs.length < minKeys) {
      return lacking(`keys under ${quoteText(prefix)}: ${pairs.length}, min-keys: ${minKeys}`);
    }
    const services = new Map(names.map((name) => [name, this.#catalog!.healthy(name)]));
    for (const [name, { length }] of services) {
      if (length >= minInstances) continue;
      return lacking(`healthy instances of ${name}: ${length}, min-instances: ${minInstances}`);
    }
    return { kind: "ready", snapshot: { pairs, services } };
  }
}

function lacking(cause: string): Reading {
  return { kind: "lacking", cause };
}
