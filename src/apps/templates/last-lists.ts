/**
 * The last list of each service that had enough instances. It outlives the agent in the file
 * `services` of the target's state folder:
 *
 *   {"version": 1, "services": {"api": [{"address": "…", "tags": […], "metadata": {…}}]}}
 */
import { hostPortOf } from "../../client/directory/index.ts";
import type { Listed } from "../language/index.ts";
import { StateFolder } from "../targets/index.ts";
import type { TemplateOptions } from "./options.ts";

const VERSION = 1;

export type Lists = ReadonlyMap<string, readonly Listed[]>;

export class LastLists {
  /** Undefined until the file is read. A missing, damaged or newer file counts as empty. */
  lists: Lists | undefined;
  /**
   * Whether the target has no instances of a service that `lists` lacks. That is unknown for a
   * target that somebody else has written. Only complete lists are saved.
   */
  isComplete = false;
  readonly #state: StateFolder;
  #saved: Lists | undefined;
  #isSaving = false;

  constructor({ target, stateDir }: TemplateOptions, onLoad: () => void) {
    this.#state = new StateFolder({ path: target, isFolder: false, stateDir });
    void this.#state
      .readServices()
      .then(listsIn)
      .catch(() => undefined)
      .then((lists) => {
        this.isComplete = lists !== undefined;
        this.lists = this.#saved = lists ?? new Map();
        onLoad();
      });
  }

  /**
   * Takes the new lists, and saves them in the background if one of them has changed. A failure is
   * not reported, because its cause also makes the write of the target fail. The next call tries
   * again.
   */
  set(lists: Lists): void {
    const isSame = ([name, list]: [string, unknown]): boolean => this.lists!.get(name) === list;
    if (![...lists].every(isSame)) this.lists = lists;
    if (this.#isSaving || !this.isComplete) return;
    this.#isSaving = true;
    void Promise.allSettled([this.#save()]).then(() => (this.#isSaving = false));
  }

  async #save(): Promise<void> {
    for (let lists; (lists = this.lists!) !== this.#saved; this.#saved = lists) {
      const services = Object.fromEntries(lists);
      await this.#state.writeServices(JSON.stringify({ version: VERSION, services }));
    }
  }
}

function listsIn(text: string): Lists | undefined {
  const file = JSON.parse(text) as { version: number; services: Record<string, Listed[]> };
  const isWhole = ({ address, tags, metadata }: Listed): boolean =>
    hostPortOf(address) !== undefined && Array.isArray(tags) && metadata instanceof Object;
  const lists = Object.entries(file.services);
  const isValid = file.version === VERSION && lists.every(([, list]) => list.every(isWhole));
  return isValid ? new Map(lists) : undefined;
}
