import { sleep } from "../../common/timers/index.ts";
import { type api, CODE } from "../../wire/proto/index.ts";
import {
  asStatusError,
  type Client,
  type ClientTls,
  cluster,
  errorNameOf,
  insight,
  isTlsRefusal,
  maintenance,
  MemberLines,
  parseEndpoint,
  StatusError,
  tlsFor,
} from "../core/index.ts";

/** A member, and the endpoint at which it is asked: empty if the member has never run. */
export interface Target {
  readonly id: bigint;
  readonly name: string;
  readonly endpoint: string;
  readonly isLearner: boolean;
  /** Empty until a member has told the list of members. */
  readonly peerUrls: readonly string[];
}

/** Why an endpoint has not told what it was asked. */
export interface Silence {
  readonly kind:
    | "unstarted"
    /** No connection, or no answer in time. */
    | "down"
    /** The handshake of TLS has failed. */
    | "tls"
    /** The member was not asked: the user has TLS, and it advertises no URL with TLS. */
    | "plain"
    /** The user lacks rights. */
    | "denied"
    /** Signing in needs a leader. */
    | "leaderless"
    /** Another server than the expected one answers. */
    | "stranger"
    /** The server runs, and has some other objection. */
    | "refused";
  readonly reason: string;
}

/** One of the user's endpoints that has not told its status. */
export interface Miss {
  readonly endpoint: string;
  readonly error: Silence;
}

/** A member's answers. It has either a `status` or an `error`. */
export interface Reading extends Target {
  readonly status?: api.StatusResponse;
  readonly revisionsPerSecond?: number;
  /** Undefined for a server without quord's own service. */
  readonly activity?: api.ActivityResponse | undefined;
  readonly error?: Silence;
}

export interface SurveyOptions {
  /** How long to wait for each answer of a member. */
  readonly patienceMs: number;
  /** That of the client. */
  readonly tls: ClientTls | undefined;
  /** If false, only the members behind the user's endpoints are asked. */
  readonly wholeCluster?: boolean;
}

/** Asks the members of a cluster about their work, and follows changes of the membership. */
export class Survey {
  readonly patienceMs: number;
  readonly #model: Client;
  readonly #lines: MemberLines;
  readonly #wholeCluster: boolean;
  readonly #tls: ClientTls | undefined;
  /** The members behind the user's endpoints, which may work where the advertised URLs do not. */
  readonly #given = new Map<string, bigint>();
  #targets: Target[] = [];

  /** `model` has the user's endpoints and credentials. The survey ends when it is closed. */
  constructor(model: Client, { patienceMs, tls, wholeCluster = true }: SurveyOptions) {
    this.patienceMs = patienceMs;
    this.#model = model;
    this.#wholeCluster = wholeCluster;
    this.#tls = tls;
    // With `leaderlessMs`, a member without a leader refuses a sign-in, and does not hold it.
    const changes = { lookUp: undefined, onFailedAttempt: undefined, leaderlessMs: Infinity };
    this.#lines = new MemberLines(model, changes);
    model.closed.addEventListener("abort", () => this.#lines.close());
  }

  /** Finds the members. Returns those of the user's endpoints that have not answered. */
  async open(): Promise<Miss[]> {
    const { endpoints } = this.#model;
    const answers = await Promise.all(endpoints.map((endpoint) => this.#status(endpoint)));
    const clusterId = answers.find(isStatus)?.header!.clusterId;
    const misses: Miss[] = [];
    const found: Reading[] = [];
    for (const [i, answer] of answers.entries()) {
      const endpoint = endpoints[i]!;
      if (!isStatus(answer)) misses.push({ endpoint, error: answer });
      else if (answer.header!.clusterId !== clusterId) misses.push({ endpoint, error: FOREIGN });
      else found.push(unlisted(endpoint, answer));
    }
    for (const { endpoint, id } of found) this.#given.set(endpoint, id);
    if (this.#targets.every(({ peerUrls }) => peerUrls.length === 0)) {
      this.#targets = [...new Map(found.map((each) => [each.id, targetOf(each)])).values()];
    }
    await this.#listMembers(found.some(hasLeader) ? found.filter(hasLeader) : found);
    return misses;
  }

  /**
   * The status of all members at one moment, and the user's endpoints that have not answered and
   * belong to none of them.
   */
  async look(): Promise<{ readings: Reading[]; strays: Miss[] }> {
    const misses = await this.open();
    const isAt = (target: Target, { endpoint }: Miss): boolean =>
      parseEndpoint(target.endpoint).target === parseEndpoint(endpoint).target;
    const read = async (target: Target): Promise<Reading> => {
      const miss = misses.find((each) => isAt(target, each));
      return miss === undefined ? this.#read(target) : { ...target, error: miss.error };
    };
    const readings = await Promise.all(this.#targets.map(read));
    const strays = misses.filter((miss) => !readings.some((each) => isAt(each, miss)));
    return { readings, strays };
  }

  /** Measures the work of all members at once, for `request.durationMs`. */
  async measure(request: api.ActivityRequest): Promise<Reading[]> {
    if (this.#targets.length === 0) await this.open();
    const interval = sleep(request.durationMs);
    const readings = await Promise.all(
      this.#targets.map((target) => this.#measure(target, request, interval)),
    );
    await interval;
    // A member without a leader may have missed changes of the membership.
    await this.#listMembers(readings.filter(hasLeader));
    return readings;
  }

  async #measure(
    target: Target,
    request: api.ActivityRequest,
    interval: Promise<void>,
  ): Promise<Reading> {
    const first = await this.#read(target);
    if (first.status === undefined) return first;
    const begun = performance.now();
    const activity = await this.#lines
      .call(target.endpoint, insight.activity, request, request.durationMs + this.patienceMs)
      .catch(asStatusError);
    const hasFailed = activity instanceof StatusError;
    if (hasFailed && activity.code !== CODE.unimplemented) {
      return { ...target, error: silenceOf(activity) };
    }
    await interval;
    const last = await this.#read(target);
    if (last.status === undefined) return last;
    const revisions = last.status.header!.revision - first.status.header!.revision;
    const revisionsPerSecond = revisions / ((performance.now() - begun) / 1000);
    return { ...last, activity: hasFailed ? undefined : activity, revisionsPerSecond };
  }

  async #read(target: Target): Promise<Reading> {
    const { id, endpoint } = target;
    if (endpoint === "") return { ...target, error: UNSTARTED };
    if (!this.#mayCall(endpoint)) return { ...target, error: PLAIN };
    const status = await this.#status(endpoint);
    if (!isStatus(status)) return { ...target, error: status };
    if (status.header!.memberId === id) return { ...target, status };
    const reason = `another member answers at ${endpoint}`;
    return { ...target, error: { kind: "stranger", reason } };
  }

  #status(endpoint: string): Promise<api.StatusResponse | Silence> {
    return this.#lines
      .call(endpoint, maintenance.status, {}, this.patienceMs)
      .catch((error: unknown) => silenceOf(asStatusError(error)));
  }

  /** Takes the first list that a source gives. Without any, the members stay as they were. */
  async #listMembers(sources: readonly Target[]): Promise<void> {
    const lists = sources.map(({ endpoint }) =>
      this.#lines.call(endpoint, cluster.memberList, {}, this.patienceMs),
    );
    const list = await Promise.any(lists).catch(() => undefined);
    if (list === undefined) return;
    const given = new Map([...this.#given].map(([endpoint, id]) => [id, endpoint]));
    this.#targets = list.members
      .filter(({ ID }) => this.#wholeCluster || given.has(ID))
      .map(({ ID, name, clientURLs, peerURLs, isLearner }) => ({
        id: ID,
        name,
        endpoint: given.get(ID) ?? this.#choose(clientURLs),
        isLearner,
        peerUrls: peerURLs,
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    this.#lines.close([...this.#model.endpoints, ...this.#targets.map(({ endpoint }) => endpoint)]);
  }

  /** Members sort their URLs, so a plain one comes first. */
  #choose(urls: readonly string[]): string {
    return urls.find((url) => this.#mayCall(url)) ?? urls[0] ?? "";
  }

  /** A password or a token that the user sends with TLS goes in clear only where the user says. */
  #mayCall(url: string): boolean {
    const { endpoints } = this.#model;
    const hasTls = (each: string): boolean => tlsFor(parseEndpoint(each), this.#tls) !== undefined;
    return hasTls(url) || endpoints.includes(url) || !endpoints.some(hasTls);
  }
}

export function roleOf({ id, status }: Reading): "leader" | "follower" | "learner" | "unknown" {
  if (status === undefined) return "unknown";
  if (status.isLearner) return "learner";
  return status.leader === id ? "leader" : "follower";
}

export const hasLeader = ({ status }: Reading): boolean => (status?.leader ?? 0n) !== 0n;

const UNSTARTED: Silence = { kind: "unstarted", reason: "has not started yet" };
const PLAIN: Silence = {
  kind: "plain",
  reason: "no URL with TLS is advertised; name it in --endpoints to ask without",
};
const FOREIGN: Silence = { kind: "stranger", reason: "it belongs to another cluster" };

const isStatus = (answer: api.StatusResponse | Silence): answer is api.StatusResponse =>
  !("reason" in answer);

/** What a status tells of a member, before there is a list of members. */
function unlisted(endpoint: string, status: api.StatusResponse): Reading {
  const { header, isLearner } = status;
  return { id: header!.memberId, name: "", endpoint, isLearner, peerUrls: [], status };
}

const targetOf = ({ status: _status, ...target }: Reading): Target => target;

function silenceOf(error: StatusError): Silence {
  const name = errorNameOf(error);
  // gRPC puts the cause of a failed connection behind more words than a line of a terminal holds.
  const cause = /transport: (?:Error while dialing: )?(.*)/.exec(error.message)?.[1];
  const reason = cause?.replace(/"$/, "") ?? error.message;
  if (name === "permissionDenied" || name === "userEmpty") return { kind: "denied", reason };
  if (name === "noLeader") return { kind: "leaderless", reason };
  if (isTlsRefusal(reason)) return { kind: "tls", reason };
  return { kind: error.isOutage && name === undefined ? "down" : "refused", reason };
}
