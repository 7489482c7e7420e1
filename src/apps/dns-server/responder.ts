import {
  CODE,
  type CodeName,
  decodeQuery,
  encodeResponse,
  isTruncated,
  type Query,
  type Response,
  TOO_MANY_ANSWERS,
  type Transport,
} from "../../wire/dns/index.ts";
import type { Zone } from "./zone.ts";

/** What a DNS server has counted since its start. */
export interface DnsCounts {
  readonly responses: Record<CodeName, number>;
  /** Responses that did not fit into a datagram. */
  truncated: number;
  /** Messages that got no response. */
  dropped: number;
}

/** Turns the bytes of a query into those of its response, and keeps the `DnsCounts`. */
export class Responder {
  readonly counts: DnsCounts;
  readonly #zone: Zone;

  constructor(zone: Zone) {
    this.#zone = zone;
    const responses = Object.fromEntries(Object.keys(CODE).map((code) => [code, 0]));
    this.counts = { responses: responses as DnsCounts["responses"], truncated: 0, dropped: 0 };
  }

  /**
   * The encoded response, or a promise of it if host names must be looked up first. Undefined for a
   * message that must get no response.
   */
  respond(message: Uint8Array, transport: Transport): Uint8Array | Promise<Uint8Array> | undefined {
    const query = decodeQuery(message);
    if (query === undefined) return this.drop();
    const response = this.#zone.answer(query, TOO_MANY_ANSWERS[transport]);
    return response instanceof Promise
      ? response.then((late) => this.#encode(query, late, transport))
      : this.#encode(query, response, transport);
  }

  #encode(query: Query, response: Response, transport: Transport): Uint8Array {
    const bytes = encodeResponse(query, response, transport);
    this.counts.responses[response.code]++;
    if (isTruncated(bytes)) this.counts.truncated++;
    return bytes;
  }

  /** Counts a message that gets no response. */
  drop(): undefined {
    this.counts.dropped++;
  }
}
