/** The parts of the suite, in the order in which they run. */
import { installByGuide } from "./events.ts";
import type { Namespace } from "./namespace.ts";

export interface Part {
  /**
   * Installs what the part needs, while the machine's network can be reached. Returns the archives
   * of further images by their full names.
   */
  readonly prepare?: () => Readonly<Record<string, string>>;
  /** Runs in the node's network, with an empty namespace. Rejects if it finds a problem. */
  readonly run: (namespace: Namespace) => Promise<void>;
}

export const PARTS: Readonly<Record<string, Part>> = {
  install: { run: installByGuide },
};
