import {
  type Caller,
  type CallObserver,
  type GrpcStatus,
  type Message,
  messageLength,
} from "../../../wire/grpc/index.ts";
import { type api, CODE } from "../../../wire/proto/index.ts";
import type { Authorizer } from "../access/authorizer.ts";
import { hostOf } from "../load/fair-queue.ts";
import { BusiestRows } from "./prefix-table.ts";

/** A row shows at most this many characters of a user's name. */
const USER_LENGTH_MAX = 128;
/** Bytes weigh so little that they only decide between clients with equally many calls. */
const BYTE_WEIGHT = 2 ** -40;

const NO_TRAFFIC = { calls: 0, requestBytes: 0, responseBytes: 0, refusals: 0 };
export type Counter = keyof typeof NO_TRAFFIC;

/** Counters for each pair of a host and a user, in bounded memory. */
export class ClientTable extends BusiestRows<Counter> {
  constructor() {
    super(NO_TRAFFIC, (row) => row.calls + (row.requestBytes + row.responseBytes) * BYTE_WEIGHT);
  }

  report(): api.ClientTraffic[] {
    return this.heaviest().map(([client, row]) => {
      const [host = "", ...user] = client.split("\n");
      return Object.assign({ host, user: user.join("\n") }, row);
    });
  }
}

/** The tables that count now. */
export interface ClientTables {
  readonly isRecording: boolean;
  countFor(client: string, counter: Counter, amount: number): void;
}

/** Counts one call for its client. A stream counts as a call only when it begins. */
export class ClientCounter implements CallObserver {
  readonly #tables: ClientTables;
  readonly #authorizer: Authorizer;
  readonly #caller: Caller;
  #client: string | undefined;

  constructor(tables: ClientTables, authorizer: Authorizer, caller: Caller) {
    this.#tables = tables;
    this.#authorizer = authorizer;
    this.#caller = caller;
  }

  serving(request: Uint8Array): void {
    this.#count("requestBytes", request.length);
  }

  sent(message: Message): void {
    if (this.#tables.isRecording) this.#count("responseBytes", messageLength(message));
  }

  ended({ code }: GrpcStatus): void {
    // Cancelling is the usual way for a client to end a stream.
    if (code !== CODE.ok && code !== CODE.canceled) this.#count("refusals", 1);
  }

  #count(counter: Counter, amount: number): void {
    if (this.#client === undefined) {
      // The user is looked up only once, because each look extends the life of a token.
      const user = this.#authorizer.identify(this.#caller)?.user ?? "";
      this.#client = `${hostOf(this.#caller.address) || "@"}\n${user.slice(0, USER_LENGTH_MAX)}`;
      this.#tables.countFor(this.#client, "calls", 1);
    }
    this.#tables.countFor(this.#client, counter, amount);
  }
}
