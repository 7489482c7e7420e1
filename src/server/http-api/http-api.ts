import { EMPTY_BYTES } from "../../common/base/index.ts";
import { StatusError } from "../../client/core/index.ts";
import type { CatalogView } from "../../client/directory/index.ts";
import { type Access, type Exchange, TOO_MANY_BODIES } from "../grpc-and-json/index.ts";
import type { Backend } from "./backends/backend.ts";
import { credentialsOf, Tokens } from "./calls/credentials.ts";
import { Problem, problemOf } from "./calls/problem.ts";
import { Session } from "./calls/session.ts";
import { admit, certifiedName } from "./guard.ts";
import { Conditions } from "./handlers/conditions.ts";
import { Query } from "./handlers/query.ts";
import { Reply } from "./handlers/reply.ts";
import { type Operation, route } from "./routes.ts";

export interface HttpApiOptions {
  readonly backend: Backend;
  /**
   * The hosts and web origins that may call. Undefined if the program that owns the port admits
   * callers itself; `Authorization` is then ignored here.
   */
  readonly access: Access | undefined;
  /** A longer body is refused. */
  readonly bodyBytesMax: number;
  /** Called with an error that no request should cause. Its client gets the status 500. */
  readonly onBug: (error: unknown) => void;
  /**
   * A local copy of the services that every caller may see. It is used while the cluster is
   * unreachable.
   */
  readonly catalog?: CatalogView | undefined;
  /**
   * Lets the program that owns the port replace a problem whose advice does not fit its callers.
   */
  readonly reword?: (problem: Problem) => Problem;
}

/** Checks each request under `/v1/`, passes it to its handler, and answers if the handler fails. */
export class HttpApi {
  readonly bodyBytesMax: number;
  readonly #options: HttpApiOptions;
  readonly #tokens = new Tokens();

  constructor(options: HttpApiOptions) {
    this.bodyBytesMax = options.bodyBytesMax;
    this.#options = options;
  }

  /**
   * Answers a request. If its body could not be read, `body` is the text from `Exchange.readBody`
   * that says why.
   */
  serve(exchange: Exchange, body: Uint8Array | string): void {
    const reply = new Reply(exchange);
    // The body of a GET is dropped: no handler uses it, and a stream would keep it for ever,
    // outside of the memory limit for all bodies.
    const isUnused = exchange.method === "GET" && typeof body !== "string";
    this.#answer(exchange, isUnused ? EMPTY_BYTES : body, reply).catch((error: unknown) => {
      const problem = this.#problemOf(error);
      reply.fail(this.#options.reword?.(problem) ?? problem);
    });
  }

  /** Closes the connections that the API has opened. */
  close(): void {
    this.#options.backend.close();
  }

  async #answer(head: Exchange, body: Uint8Array | string, reply: Reply): Promise<void> {
    const { access, catalog } = this.#options;
    reply.add(access && admit(head, access));
    if (head.method === "OPTIONS") return reply.send(200, {}, "");
    const { operations, parts } = route(head);
    const operation = operationOf(operations, head.method);
    const query = new Query(head.rawQuery, operation.parameters);
    if (body === TOO_MANY_BODIES) throw new Problem(429, body);
    if (typeof body === "string") throw new Problem(body.includes("too large") ? 413 : 400, body);
    if (head.method !== "GET") refuseIgnored(head, operation);
    if (operation.isStream) head.releaseCapacity();
    if (operation.blocksQueue) await new Promise<void>((resolve) => head.whenCapacity(resolve));
    const waitsForCapacity = !operation.isStream && !operation.blocksQueue;
    const session = new Session({
      backend: this.#options.backend,
      tokens: this.#tokens,
      credentials: access && credentialsOf(head.field("authorization")),
      peer: head.peer,
      connection: head.connection,
      commonName: certifiedName(head),
      signal: reply.signal,
      // An HTTP/2 connection works on few answers at a time. A stream must not count as one of
      // them, since it would never give its place back.
      whenCapacity: waitsForCapacity ? (work) => head.whenCapacity(work) : undefined,
    });
    await operation.handler({ head, parts, query, body, session, reply, catalog });
  }

  #problemOf(error: unknown): Problem {
    if (error instanceof Problem) return error;
    if (error instanceof StatusError) return problemOf(error);
    this.#options.onBug(error);
    return new Problem(500, "internal error; the server's log has the cause");
  }
}

function operationOf(operations: Readonly<Record<string, Operation>>, method: string): Operation {
  const isHeadAllowed = "GET" in operations && !operations["GET"]!.isStream;
  const name = method === "HEAD" && isHeadAllowed ? "GET" : method;
  if (Object.hasOwn(operations, name)) return operations[name]!;
  const allowed = [...Object.keys(operations), ...(isHeadAllowed ? ["HEAD"] : [])].join(", ");
  throw new Problem(405, `this path takes ${allowed}`, { Allow: allowed });
}

/**
 * Refuses a write with header fields that it would ignore, since it would not do what its sender
 * means.
 */
function refuseIgnored(head: Exchange, { isConditional }: Operation): void {
  if (head.method === "HEAD") return;
  if (!isConditional && !new Conditions(head).isEmpty) {
    throw new Problem(400, "If-Match and If-None-Match apply only to a single key");
  }
  if (head.field("content-range") !== undefined) {
    throw new Problem(400, "a value is written whole, without Content-Range");
  }
  if ((head.field("content-encoding") ?? "identity") !== "identity") {
    throw new Problem(415, "a body is stored as it is sent, without Content-Encoding");
  }
}
