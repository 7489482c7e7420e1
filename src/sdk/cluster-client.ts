import { kv } from "../client/index.ts";
import type { Client } from "./api/client.ts";
import type { Connection } from "./api/connection.ts";
import type { CallOptions } from "./api/keys.ts";
import { checkOptions, wholeNumber } from "./arguments.ts";
import type { Core } from "./core.ts";
import { Space } from "./space.ts";

/** All of a client but the state of its connection. `api/client.ts` describes the methods. */
export class ClusterClient extends Space implements Omit<Client, keyof Connection> {
  readonly #core: Core;

  constructor(core: Core) {
    super(core);
    this.#core = core;
  }

  readonly compact = async (revision: number, options: CallOptions = {}): Promise<void> => {
    checkOptions(options);
    const request = { revision: wholeNumber(revision, "the revision", 1) };
    await this.#core.call(kv.compact, request, options);
  };

  /** Bound, so that it can be the listener of a signal of the process. */
  readonly close = (): Promise<void> => this.#core.close();

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
