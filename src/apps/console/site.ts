import { StatusError } from "../../client/core/index.ts";
import type { Exchange } from "../../server/grpc-and-json/index.ts";
import {
  CERTIFICATE_HINT,
  type HttpApi,
  httpApiOfAdmitted,
  Problem,
  problemOf,
} from "../../server/http-api/index.ts";
import { About } from "./about.ts";
import type { Door } from "./access/door.ts";
import type { Person } from "./access/person.ts";
import { jsonObjectOf, serveRoute } from "./api/serve.ts";
import type { NoSession, SessionInfo, SignedIn } from "./api/session-types.ts";
import { forwardedPeer, pathWithin } from "./external-url.ts";
import { admit, isApiPath, type Site } from "./guard.ts";
import { Page, type ReadPageFile } from "./page.ts";
import { Visit } from "./visit.ts";

/** Only a person who has signed in can make the process hold a long body, or parse one. */
const SIGN_IN_BYTES_MAX = 4096;
const BODY_BYTES_MAX = 10 * 1024 * 1024;
const SESSION_PATH = "/api/session";

export interface SiteOptions extends Site {
  readonly door: Door;
  readonly isReadOnly: boolean;
  readonly readPageFile: ReadPageFile;
  /** Called with an error that no request should cause. */
  readonly onBug: (error: unknown) => void;
}

/** Takes each request past the guards to the page, the door, `/v1/` or a route of `/api/`. */
export class ConsoleSite {
  readonly #options: SiteOptions;
  readonly #basePath: string;
  readonly #page: Page;
  readonly #about = new About();
  readonly #apis = new WeakMap<Person, HttpApi>();

  constructor(options: SiteOptions) {
    this.#options = options;
    this.#basePath = options.external?.pathname ?? "/";
    this.#page = new Page(options.readPageFile, this.#basePath);
  }

  serve(exchange: Exchange): void {
    // The routes of `/v1/` read the path from the exchange, too.
    Object.assign(exchange, { rawPath: pathWithin(this.#basePath, exchange.rawPath) });
    const visit = new Visit(exchange);
    this.#answer(visit).catch((error: unknown) => visit.fail(this.#problemOf(error, visit)));
    visit.dropUnwantedBody();
  }

  async #answer(visit: Visit): Promise<void> {
    const { exchange, reply, isWrite } = visit;
    const { door, isReadOnly } = this.#options;
    const { rawPath: path, method } = exchange;
    admit(exchange, this.#options);
    if (!isApiPath(path)) return await visit.body(0).then(() => this.#page.serve(exchange, reply));
    if (path === SESSION_PATH) return await this.#serveSession(visit);
    const person = this.#personOf(visit);
    if (isWrite && isReadOnly) {
      throw new Problem(403, `the console runs with --read-only, and serves no ${method}`);
    }
    const bytes = await visit.body(isWrite ? BODY_BYTES_MAX : 0);
    await door.confirm(person, visit).catch((error: unknown) => {
      // This was no write, so nothing can have been changed.
      throw error instanceof StatusError ? problemOf(error) : error;
    });
    // The session may have ended during that wait.
    this.#personOf(visit);
    if (reply.signal.aborted) return;
    if (path.startsWith("/v1/")) this.#apiOf(person).serve(exchange, bytes);
    else await serveRoute(exchange, reply, { person, bytes, isTeam: door.isTeam });
  }

  async #serveSession(visit: Visit): Promise<void> {
    const { exchange, reply } = visit;
    const { door, external } = this.#options;
    const peer = external === undefined ? exchange.peer : forwardedPeer(exchange);
    const bytes = await visit.body(SIGN_IN_BYTES_MAX);
    switch (exchange.method) {
      case "POST":
        visit.token = await door.signIn(jsonObjectOf(bytes), peer);
        return reply.json({ ...(await this.#info(visit)), token: visit.token } satisfies SignedIn);
      case "GET":
        return reply.json(await this.#info(visit));
      case "DELETE":
        door.signOut(visit.token);
        return reply.json({});
      default:
        throw new Problem(405, "this path takes GET, POST, DELETE", { Allow: "GET, POST, DELETE" });
    }
  }

  async #info(visit: Visit): Promise<SessionInfo> {
    const { door, isReadOnly } = this.#options;
    const { client, name: user } = this.#personOf(visit);
    const server = await this.#about.server(client);
    return { isReadOnly, isTeam: door.isTeam, user, endpoints: client.endpoints, ...server };
  }

  #personOf(visit: Visit): Person {
    const { door } = this.#options;
    visit.person = door.personOf(visit.token);
    if (visit.person !== undefined) return visit.person;
    const advice = door.isTeam ? "sign in" : "open a new link from the terminal";
    throw new Problem(401, `there is no session, or it has ended: ${advice}`);
  }

  #apiOf(person: Person): HttpApi {
    const reword = (problem: Problem): Problem => this.#reword(problem, person);
    const { onBug } = this.#options;
    const api = this.#apis.get(person) ?? httpApiOfAdmitted(person.client, { onBug, reword });
    this.#apis.set(person, api);
    return api;
  }

  #problemOf(error: unknown, { person, isWrite }: Visit): Problem {
    if (error instanceof Problem) return this.#reword(error, person);
    if (error instanceof StatusError) return this.#reword(problemOf(error, { isWrite }), person);
    this.#options.onBug(error);
    return new Problem(500, "internal error; the console's terminal has the cause");
  }

  /** The advice of `/v1/` is for callers with credentials of their own. */
  #reword(problem: Problem, person: Person | undefined): Problem {
    const { door } = this.#options;
    const isRefused = problem.status === 401 && person !== undefined;
    const { status, message, fields } = isRefused ? door.refusal(person, problem.message) : problem;
    if (status === 401) return new SignInProblem(message, door.isTeam);
    return new Problem(status, message.replace(CERTIFICATE_HINT, ""), fields);
  }
}

class SignInProblem extends Problem {
  readonly #isTeam: boolean;

  constructor(detail: string, isTeam: boolean) {
    // With "Basic", a browser would open a dialog of its own.
    super(401, detail, { "WWW-Authenticate": 'Bearer realm="quord console"' });
    this.#isTeam = isTeam;
  }

  override get json(): NoSession {
    return { ...super.json, isTeam: this.#isTeam };
  }
}
