import { asStatusError, type Client, StatusError } from "../../client/core/index.ts";
import type { Http1Exchange } from "../../server/grpc-and-json/index.ts";
import {
  CERTIFICATE_HINT,
  type HttpApi,
  httpApiOfAdmitted,
  Problem,
  problemOf,
} from "../../server/http-api/index.ts";
import { About } from "./about.ts";
import type { Authenticator } from "./access/authenticator.ts";
import type { Connection } from "./access/connection.ts";
import type { Principal } from "./access/principal.ts";
import { getWaits } from "./api/cluster.ts";
import type { Route } from "./api/request.ts";
import { Aborts } from "./api/rollouts/aborts.ts";
import { checkRights, findRoute, jsonObjectOf, serveRoute } from "./api/serve.ts";
import type { NoSession, SessionInfo, SignedIn } from "./api/session-types.ts";
import { forwardedPeer, pathWithin } from "./external-url.ts";
import { admit, isApiPath, type Site } from "./guard.ts";
import { JobRunner } from "./jobs/runner.ts";
import { countGarbage } from "./load/garbage.ts";
import { type Lane, newLanes, USUAL_BODY_BYTES_MAX } from "./load/lanes.ts";
import { pagingClient } from "./load/paging-client.ts";
import { Page, type ReadPageFile } from "./page.ts";
import { ConsoleRequest } from "./console-request.ts";

/**
 * The small limit for a sign-in ensures that only signed-in users can make the process hold or
 * parse a long body.
 */
const SIGN_IN_BYTES_MAX = 4096;
const BODY_BYTES_MAX = 10 * 1024 * 1024;
const SESSION_PATH = "/api/session";
const ENDLESS_PATHS = new Set(["/v1/watch", "/api/cluster/snapshot"]);

export interface SiteOptions extends Site {
  readonly connection: Connection;
  readonly authenticator: Authenticator;
  readonly isReadOnly: boolean;
  readonly readPageFile: ReadPageFile;
  /** Called with an error that no request should cause. */
  readonly onBug: (error: unknown) => void;
}

/**
 * Checks each request, and routes it to the page, the authenticator, `/v1/` or a route of `/api/`.
 */
export class ConsoleSite {
  readonly #options: SiteOptions;
  readonly #basePath: string;
  readonly #page: Page;
  readonly #about = new About();
  readonly #lanes = newLanes();
  readonly #jobs: JobRunner;
  readonly #aborts: Aborts;

  constructor(options: SiteOptions) {
    this.#options = options;
    this.#basePath = options.external?.pathname ?? "/";
    this.#page = new Page(options.readPageFile, this.#basePath);
    this.#jobs = new JobRunner(options.authenticator);
    this.#aborts = new Aborts(options.onBug);
  }

  serve(exchange: Http1Exchange): void {
    // The external URL's base path is removed in the exchange itself, because the routes of `/v1/`
    // read their path from it.
    Object.assign(exchange, { rawPath: pathWithin(this.#basePath, exchange.rawPath) });
    const request = new ConsoleRequest(exchange);
    this.#answer(request).catch((error: unknown) => request.fail(this.#problemOf(error, request)));
    request.expectBody(0);
  }

  async #answer(request: ConsoleRequest): Promise<void> {
    const { exchange, reply } = request;
    admit(exchange, this.#options);
    if (exchange.rawPath === SESSION_PATH) return await this.#serveSession(request);
    if (isApiPath(exchange.rawPath)) return await this.#serveApi(request);
    await request.body();
    await request.enter(this.#lanes.page, this.#peerOf(request));
    await this.#page.serve(exchange, reply);
  }

  /** In this order: the caller, a place, the body, and the work. */
  async #serveApi(request: ConsoleRequest): Promise<void> {
    const { exchange, reply, isWrite } = request;
    const { authenticator, isReadOnly } = this.#options;
    const principal = this.#principalOf(request);
    if (isWrite && isReadOnly) {
      throw new Problem(403, `the console runs with --read-only, and serves no ${exchange.method}`);
    }
    request.expectBody(isWrite ? BODY_BYTES_MAX : 0);
    const route = exchange.rawPath.startsWith("/v1/") ? undefined : findRoute(exchange);
    const lane = laneOf(request, route);
    if (lane === "large") await this.#checkBeforehand(request, principal, route);
    await request.enter(this.#lanes[lane], principal.name ?? "");
    const bytes = countGarbage(await request.body());
    const failure = await authenticator.confirm(principal, request).catch(asStatusError);
    if (failure instanceof StatusError) return await this.#answerUnconfirmed(request, failure);
    // The session may have ended during these waits.
    this.#principalOf(request);
    if (reply.signal.aborted) return;
    // A watch or a snapshot may never end, so it keeps its place only until its stream opens.
    const isEndless = ENDLESS_PATHS.has(exchange.rawPath);
    const client = pagingClient(principal.client, () => isEndless && request.leave());
    if (route === undefined) return this.#apiOf(principal, client).serve(exchange, bytes);
    const caller = { principal, client, isTeam: authenticator.isTeam, aborts: this.#aborts };
    await serveRoute(route, exchange, reply, { ...caller, bytes, jobs: this.#jobs });
  }

  /** Large places are few, so a request that is sure to be refused does not get one. */
  async #checkBeforehand(request: ConsoleRequest, principal: Principal, route: Route | undefined) {
    const { authenticator } = this.#options;
    const failure = await authenticator.confirm(principal, request).catch(asStatusError);
    if (failure instanceof StatusError) throw problemOf(failure);
    if (authenticator.isTeam && route !== undefined)
      await checkRights(route, request.exchange, principal, request.reply.signal);
  }

  #peerOf({ exchange }: ConsoleRequest): string {
    return this.#options.external === undefined ? exchange.peer : forwardedPeer(exchange);
  }

  /** During an outage, a session that was valid before may still see what the members wait for. */
  async #answerUnconfirmed({ exchange, reply }: ConsoleRequest, error: StatusError): Promise<void> {
    const wantsCluster = exchange.method === "GET" && exchange.rawPath === "/api/cluster";
    const waits = wantsCluster && error.isOutage && (await getWaits(this.#options.connection));
    if (waits) return reply.json(waits);
    // The request has not run. The error is therefore reported as for a read, without the warning
    // that a write may have been applied.
    throw problemOf(error);
  }

  async #serveSession(request: ConsoleRequest): Promise<void> {
    const { exchange, reply } = request;
    const { authenticator } = this.#options;
    const peer = this.#peerOf(request);
    request.expectBody(SIGN_IN_BYTES_MAX);
    const bytes = await request.body();
    switch (exchange.method) {
      case "POST":
        request.token = await authenticator.signIn(jsonObjectOf(bytes), peer);
        return reply.json({
          ...(await this.#info(request)),
          token: request.token,
        } satisfies SignedIn);
      case "GET":
        return reply.json(await this.#info(request));
      case "DELETE":
        authenticator.signOut(request.token);
        return reply.json({});
      default:
        throw new Problem(405, "this path takes GET, POST, DELETE", { Allow: "GET, POST, DELETE" });
    }
  }

  async #info(request: ConsoleRequest): Promise<SessionInfo> {
    const { authenticator, isReadOnly } = this.#options;
    const { client, name: user } = this.#principalOf(request);
    const server = await this.#about.server(client);
    return {
      isReadOnly,
      isTeam: authenticator.isTeam,
      user,
      endpoints: client.endpoints,
      ...server,
    };
  }

  #principalOf(request: ConsoleRequest): Principal {
    const { authenticator } = this.#options;
    request.principal = authenticator.principalOf(request.token);
    if (request.principal !== undefined) return request.principal;
    const advice = authenticator.isTeam ? "sign in" : "open a new link from the terminal";
    const { isTeam } = authenticator;
    const ending = authenticator.endingOf(request.token);
    throw new SignInProblem(`there is no session, or it has ended: ${advice}`, { isTeam, ending });
  }

  #apiOf(principal: Principal, client: Client): HttpApi {
    const reword = (problem: Problem): Problem => this.#reword(problem, principal);
    return httpApiOfAdmitted(client, { onBug: this.#options.onBug, reword });
  }

  #problemOf(error: unknown, { principal, isWrite }: ConsoleRequest): Problem {
    if (error instanceof Problem) return this.#reword(error, principal);
    if (error instanceof StatusError) return this.#reword(problemOf(error, { isWrite }), principal);
    this.#options.onBug(error);
    return new Problem(500, "internal error; the console's terminal has the cause");
  }

  /**
   * Rewords the errors of `/v1/`, whose advice is meant for callers that send their own
   * credentials.
   */
  #reword(problem: Problem, principal: Principal | undefined): Problem {
    if (problem instanceof SignInProblem) return problem;
    const { authenticator } = this.#options;
    const isRefused = problem.status === 401 && principal !== undefined;
    const refusal = isRefused ? authenticator.refusal(principal, problem.message) : problem;
    const { status, message, fields } = refusal;
    if (status === 401) {
      const ending = isRefused ? "refused" : undefined;
      return new SignInProblem(message, { isTeam: authenticator.isTeam, ending });
    }
    if (!message.includes(CERTIFICATE_HINT)) return refusal;
    return new Problem(status, message.replace(CERTIFICATE_HINT, ""), fields);
  }
}

function laneOf({ isWrite, bodyBytes }: ConsoleRequest, route: Route | undefined): Lane {
  return isWrite && bodyBytes > USUAL_BODY_BYTES_MAX ? "large" : (route?.lane ?? "usual");
}

class SignInProblem extends Problem {
  readonly #noSession: NoSession;

  constructor(detail: string, noSession: NoSession) {
    // With "Basic", a browser would open a dialog of its own.
    super(401, detail, { "WWW-Authenticate": 'Bearer realm="quord console"' });
    this.#noSession = noSession;
  }

  override get json(): NoSession {
    return { ...super.json, ...this.#noSession };
  }
}
