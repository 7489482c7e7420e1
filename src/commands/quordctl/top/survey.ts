import { EXIT, Exit } from "../../../common/command-line/index.ts";
import { sleep } from "../../../common/timers/index.ts";
import { type api, CODE, fail } from "../../../wire/proto/index.ts";
import {
  type Client,
  cluster,
  Deadline,
  describeError,
  insight,
  maintenance,
  StatusError,
} from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";

/** A silent member holds up a report for so long, unless `--command-timeout` is given. */
const PATIENCE_MS = 2000;

/** A member, and the endpoint at which it is asked: empty if the member has never run. */
export interface Target {
  readonly id: bigint;
  readonly name: string;
  readonly endpoint: string;
}

/** A member's answers in one interval. It has either a `status` or an `error`. */
export interface Reading extends Target {
  readonly status?: api.StatusResponse;
  readonly revisionsPerSecond?: number;
  /** Undefined for a server without quord's own service. */
  readonly activity?: api.ActivityResponse | undefined;
  readonly error?: string;
}

/** Asks the members of a cluster about their work, and follows changes of the membership. */
export class Survey {
  readonly #ctl: Ctl;
  readonly #wholeCluster: boolean;
  readonly #clients = new Map<string, Client>();
  /** The user's endpoints by member. They may work where the advertised URLs do not. */
  readonly #given = new Map<bigint, string>();
  #targets: Target[] = [];

  /** Without `wholeCluster`, only the members behind the endpoints of the flags are asked. */
  constructor(ctl: Ctl, wholeCluster: boolean) {
    this.#ctl = ctl;
    this.#wholeCluster = wholeCluster;
  }

  /** Finds the members. Throws `Exit` if no endpoint answers. */
  async open(): Promise<void> {
    const problems: string[] = [];
    const identify = async (endpoint: string): Promise<void> => {
      try {
        this.#given.set((await this.#status(endpoint)).header!.memberId, endpoint);
      } catch (error) {
        problems.push(`${endpoint}: ${reasonOf(error)}`);
      }
    };
    await Promise.all((await this.#ctl.endpoints()).map(identify));
    if (this.#given.size === 0) {
      throw new Exit(EXIT.error, problems.join("; ") || "no endpoint is given");
    }
    for (const problem of problems) this.#ctl.err(`Skipping endpoint ${problem}\n`);
    this.#targets = [...this.#given].map(([id, endpoint]) => ({ id, name: "", endpoint }));
    await this.#listMembers(this.#targets);
  }

  /** Measures all members at once. Throws `Exit` if the user lacks the role root. */
  async measure(request: api.ActivityRequest): Promise<Reading[]> {
    const interval = sleep(request.durationMs);
    const read = (target: Target): Promise<Reading> =>
      this.#read(target, request, interval).catch((error: unknown) => ({
        ...target,
        error: reasonOf(error),
      }));
    const readings = await Promise.all(this.#targets.map(read));
    await interval;
    // A member without a leader may have missed changes of the membership.
    await this.#listMembers(readings.filter(({ status }) => (status?.leader ?? 0n) !== 0n));
    return readings;
  }

  async #read(
    target: Target,
    request: api.ActivityRequest,
    interval: Promise<void>,
  ): Promise<Reading> {
    const { id, endpoint } = target;
    if (endpoint === "") return { ...target, error: "has not started yet" };
    const first = (await this.#status(endpoint)).header!;
    if (first.memberId !== id) return { ...target, error: `another member answers at ${endpoint}` };
    const begun = performance.now();
    const activity = await this.#activity(endpoint, request);
    await interval;
    const status = await this.#status(endpoint);
    const seconds = (performance.now() - begun) / 1000;
    const revisionsPerSecond = (status.header!.revision - first.revision) / seconds;
    return { ...target, status, activity, revisionsPerSecond };
  }

  async #activity(endpoint: string, request: api.ActivityRequest): Promise<Reading["activity"]> {
    const client = await this.#client(endpoint);
    try {
      return await client.call(insight.activity, request, {
        deadline: this.#deadline(request.durationMs),
      });
    } catch (error) {
      if (error instanceof StatusError && error.code === CODE.unimplemented) return undefined;
      throw error;
    }
  }

  async #status(endpoint: string): Promise<api.StatusResponse> {
    return (await this.#client(endpoint)).call(
      maintenance.status,
      {},
      { deadline: this.#deadline() },
    );
  }

  /** Takes the first list that a source gives. Without any, the members stay as they were. */
  async #listMembers(sources: readonly Target[]): Promise<void> {
    const lists = sources.map(async ({ endpoint }) => {
      // A learner refuses the call as "unavailable", which the client would repeat.
      const method = { ...cluster.memberList, retry: "once" } as const;
      return (await this.#client(endpoint)).call(method, {}, { deadline: this.#deadline() });
    });
    const list = await Promise.any(lists).catch(() => undefined);
    if (list === undefined) return;
    this.#targets = list.members
      .filter(({ ID }) => this.#wholeCluster || this.#given.has(ID))
      .map(({ ID, name, clientURLs }) => ({
        id: ID,
        name,
        endpoint: this.#given.get(ID) ?? clientURLs[0] ?? "",
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    for (const [endpoint, client] of this.#clients) {
      if (this.#targets.some((target) => target.endpoint === endpoint)) continue;
      client.close();
      this.#clients.delete(endpoint);
    }
  }

  async #client(endpoint: string): Promise<Client> {
    const client =
      this.#clients.get(endpoint) ?? (await this.#ctl.connect([endpoint], { isQuiet: true }));
    this.#clients.set(endpoint, client);
    return client;
  }

  #deadline(workMs = 0): Deadline {
    const isGiven = this.#ctl.given("command-timeout");
    return Deadline.in(workMs + (isGiven ? this.#ctl.flags["command-timeout"] : PATIENCE_MS));
  }
}

/** Why a member gave no answer. Throws `Exit` if the user lacks rights, and rethrows bugs. */
function reasonOf(error: unknown): string {
  if (!(error instanceof StatusError || error instanceof Exit)) throw error;
  const reason = describeError(error);
  if (reason === fail("permissionDenied").message || reason === fail("userEmpty").message) {
    throw new Exit(EXIT.error, `top needs a user with the role root: ${reason}`);
  }
  // gRPC puts the cause of a failed connection behind more words than a line of a terminal holds.
  const cause = /desc = "transport: (?:Error while dialing: )?(.*)/.exec(reason)?.[1];
  return cause?.replace(/"$/, "") ?? error.message;
}
