import { type api, CODE, type Init } from "../../../wire/proto/index.ts";
import {
  asStatusError,
  type Client,
  cluster,
  insight,
  isTlsRefusal,
  maintenance,
  MemberConnections,
  StatusError,
  type Unary,
} from "../../../client/core/index.ts";
import { type Health, isLeader, type Member, UNSTARTED } from "./members.ts";

type Answer = api.StatusResponse | StatusError;

/**
 * Asks each member of one cluster directly: at the user's endpoints, and at the URLs that members
 * advertise. So the replacement can continue when the user's only endpoint is the member that
 * leaves.
 */
export class MemberPoller {
  readonly #client: Client;
  readonly #timeoutMs: number;
  readonly #connections: MemberConnections;
  #endpoints: readonly string[];
  /**
   * The cluster id in the first answer. Later answers are checked against it, since an advertised
   * `localhost` may lead to another cluster.
   */
  #clusterId: bigint | undefined;

  /** `client` has the user's endpoints and credentials. `timeoutMs` is for each call. */
  constructor(client: Client, timeoutMs: number) {
    this.#client = client;
    this.#connections = new MemberConnections(client);
    this.#timeoutMs = timeoutMs;
    this.#endpoints = client.endpoints;
  }

  /**
   * The member list from a linearizable read, with each member's health. Rejects with
   * `StatusError`.
   */
  async poll(): Promise<Member[]> {
    const members = await this.#list();
    const advertised = members.flatMap(({ clientURLs }) => clientURLs);
    this.#endpoints = [...new Set([...this.#client.endpoints, ...advertised])];
    const ask = async (endpoint: string): Promise<[string, Answer]> => [
      endpoint,
      await this.call(endpoint, maintenance.status, {}).catch(asStatusError),
    ];
    const answers = new Map(await Promise.all(this.#endpoints.map(ask)));
    const polled = members.map(
      (member): Member => ({
        id: member.ID,
        name: member.name,
        peerUrls: member.peerURLs,
        isLearner: member.isLearner,
        health: this.#healthOf(member, answers),
      }),
    );
    const replicas = await this.#replicasAmong(polled);
    return polled.map((member) =>
      Object.assign(member, { isReplica: replicas.includes(member.id) }),
    );
  }

  /**
   * Makes one call to one endpoint. Rejects with `StatusError`, and does so without waiting for the
   * timeout if the endpoint refuses connections.
   */
  async call<Q, R>(endpoint: string, method: Unary<Q, R>, request: Init<Q>): Promise<R> {
    return this.#connections.call(endpoint, method, request, this.#timeoutMs);
  }

  close(): void {
    this.#connections.close();
  }

  /** The ids of the replicas. None if the leader does not say, as etcd does not. */
  async #replicasAmong(members: readonly Member[]): Promise<bigint[]> {
    const leader = members.find(isLeader)?.health;
    if (leader?.kind !== "up" || !members.some(({ isLearner }) => isLearner)) return [];
    const answer = await this.call(leader.endpoint, insight.peers, {}).catch(asStatusError);
    return answer instanceof StatusError ? [] : answer.replicas.map(({ ID }) => ID);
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
      throw (
        errors[this.#endpoints.findIndex((each) => this.#connections.isConnected(each))] ??
        errors[0]
      );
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

  /**
   * Judges a member by `answer`, the result of a status call to `endpoint`, which is one of its
   * client URLs. The answer is an error, or the status of another member.
   */
  #healthAt(endpoint: string, answer: Answer, { isLearner }: api.Member): Health {
    if (!(answer instanceof StatusError)) {
      return { kind: "unclear", why: `another member answers at ${endpoint}` };
    }
    // A learner refuses logins. That refusal shows that it is running.
    if (isLearner && answer.is("notSupportedForLearner")) {
      return { kind: "up", endpoint, isLeader: false };
    }
    const isThere = this.#connections.isConnected(endpoint) || isTlsRefusal(answer.message);
    return { kind: isThere ? "unclear" : "down", why: `${endpoint}: ${answer.message}` };
  }
}
