import { type api, CODE, type Init } from "../../../wire/proto/index.ts";
import {
  type Client,
  cluster,
  Deadline,
  isTlsRefusal,
  maintenance,
  StatusError,
  type Unary,
} from "../../../client/core/index.ts";
import { type Health, type Member, UNSTARTED } from "./roster.ts";

/** A call is repeated only to renew its token. The caller repeats whole steps. */
const ATTEMPTS_MAX = 2;

/** The connection to one endpoint. `failed` aborts when an attempt to connect fails. */
interface Line {
  readonly client: Client;
  failed: AbortController;
}

type Answer = api.StatusResponse | StatusError;

/**
 * Asks each member of one cluster by itself: at the user's endpoints, and at the URLs that members
 * advertise. So the work goes on when the user's only endpoint is the member that leaves.
 */
export class RollCall {
  readonly #model: Client;
  readonly #timeoutMs: number;
  readonly #lines = new Map<string, Line>();
  #endpoints: readonly string[];
  /** From the first answer. An advertised `localhost` may lead to another cluster. */
  #clusterId: bigint | undefined;

  /** `model` has the user's endpoints and credentials. `timeoutMs` is for each call. */
  constructor(model: Client, timeoutMs: number) {
    this.#model = model;
    this.#timeoutMs = timeoutMs;
    this.#endpoints = model.endpoints;
  }

  /** The members that a quorum confirms. Rejects with `StatusError`. */
  async take(): Promise<Member[]> {
    const members = await this.#list();
    const advertised = members.flatMap(({ clientURLs }) => clientURLs);
    this.#endpoints = [...new Set([...this.#model.endpoints, ...advertised])];
    const ask = async (endpoint: string): Promise<[string, Answer]> => [
      endpoint,
      await this.call(endpoint, maintenance.status, {}).catch(asStatusError),
    ];
    const answers = new Map(await Promise.all(this.#endpoints.map(ask)));
    return members.map((member) => ({
      id: member.ID,
      name: member.name,
      peerUrls: member.peerURLs,
      isLearner: member.isLearner,
      health: this.#healthOf(member, answers),
    }));
  }

  /** Rejects with `StatusError`; at once if the endpoint refuses connections. */
  async call<Q, R>(endpoint: string, method: Unary<Q, R>, request: Init<Q>): Promise<R> {
    const { client, failed } = this.#line(endpoint);
    const context = { deadline: Deadline.in(this.#timeoutMs), signal: failed.signal };
    return client.call(method, request, context).catch((error: unknown) => {
      throw failed.signal.aborted ? failed.signal.reason : error;
    });
  }

  close(): void {
    for (const { client } of this.#lines.values()) client.close();
  }

  async #list(): Promise<readonly api.Member[]> {
    const lists = this.#endpoints.map(async (endpoint) => {
      const answer = await this.call(endpoint, cluster.memberList, { linearizable: true });
      this.#clusterId ??= answer.header?.clusterId;
      if (answer.header?.clusterId === this.#clusterId) return answer.members;
      throw new StatusError(CODE.unavailable, `another cluster answers at ${endpoint}`);
    });
    return Promise.any(lists).catch(({ errors }: AggregateError) => {
      // The error of a member that was reached says more than a refused connection.
      throw errors[this.#endpoints.findIndex((each) => this.#isConnected(each))] ?? errors[0];
    });
  }

  #healthOf(member: api.Member, answers: ReadonlyMap<string, Answer>): Health {
    if (member.name === "") return UNSTARTED;
    for (const [endpoint, answer] of answers) {
      if (answer instanceof StatusError) continue;
      const { header, leader } = answer;
      if (header?.memberId !== member.ID || header.clusterId !== this.#clusterId) continue;
      if (leader === 0n) return { kind: "unclear", why: "it has no leader" };
      return { kind: "up", endpoint, isLeader: leader === member.ID };
    }
    const healths = member.clientURLs.map((url) => this.#healthAt(url, answers.get(url)!, member));
    const best = healths.find(({ kind }) => kind !== "down") ?? healths[0];
    return best ?? { kind: "unclear", why: "it advertises no URL for clients" };
  }

  /** What it means that a member has not told its status at a URL of its own. */
  #healthAt(endpoint: string, answer: Answer, { isLearner }: api.Member): Health {
    if (!(answer instanceof StatusError)) {
      return { kind: "unclear", why: `another member answers at ${endpoint}` };
    }
    // A learner signs nobody in. Its refusal shows that it runs.
    if (isLearner && answer.is("notSupportedForLearner")) {
      return { kind: "up", endpoint, isLeader: false };
    }
    const isThere = this.#isConnected(endpoint) || isTlsRefusal(answer.message);
    return { kind: isThere ? "unclear" : "down", why: `${endpoint}: ${answer.message}` };
  }

  #isConnected(endpoint: string): boolean {
    return this.#line(endpoint).client.isConnected;
  }

  #line(endpoint: string): Line {
    const line: Line = this.#lines.get(endpoint) ?? {
      failed: new AbortController(),
      client: this.#model.fork({
        endpoints: [endpoint],
        attemptsMax: ATTEMPTS_MAX,
        onConnection: (event) => {
          if (event.kind !== "failed") return;
          line.failed.abort(new StatusError(CODE.unavailable, event.reason));
          line.failed = new AbortController();
        },
      }),
    };
    this.#lines.set(endpoint, line);
    return line;
  }
}

/** Rethrows what is not the failure of a call. */
export function asStatusError(error: unknown): StatusError {
  if (error instanceof StatusError) return error;
  throw error;
}
