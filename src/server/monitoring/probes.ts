import { quoteText } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { api } from "../../wire/proto/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import { errorPage, type Page, type PageMaker, type RequestHead } from "../grpc-and-json/index.ts";
import type { Situation } from "../members-file/index.ts";
import { readProblem } from "./health.ts";

/** One check of `/livez` or `/readyz`. Resolves to the reason for a failure, or undefined. */
type Check = (member: Member) => Promise<string | undefined>;

const serializableRead: Check = async (member) =>
  member.isStopped ? "etcdserver: server stopped" : undefined;

const nonLearner: Check = async ({ state, ids, isReplica }) =>
  state.members.get(ids.memberId)?.isLearner && !isReplica
    ? "not supported for learner"
    : undefined;

const dataCorruption: Check = async ({ state }) =>
  state.alarms.list(api.ALARM_TYPE.CORRUPT).length > 0 ? "alarm activated: CORRUPT" : undefined;

type Checks = Readonly<Record<string, Check>>;

const PROBES: Readonly<Record<string, Checks>> = {
  livez: { serializable_read: serializableRead },
  readyz: {
    data_corruption: dataCorruption,
    serializable_read: serializableRead,
    linearizable_read: readProblem,
    non_learner: nonLearner,
  },
};

/** Adds the part of `state/member-list/ready.ts` that etcd's checks lack. */
function withMembersFile(situation: () => Situation): typeof PROBES {
  const check: Check = async (member) => {
    // These two have checks of their own, which a query may exclude.
    if ((await nonLearner(member)) ?? (await dataCorruption(member))) return undefined;
    const { isReady, waiting } = situation();
    return isReady ? undefined : (waiting?.text ?? "the member is stopping");
  };
  return { ...PROBES, readyz: { ...PROBES["readyz"], members_file: check } };
}

/** Results of one check of one probe, for `/metrics`. */
export interface CheckTally {
  readonly probe: string;
  readonly name: string;
  isWell: boolean;
  success: number;
  error: number;
}

/**
 * Answers `/livez` and `/readyz`, whole or for a single check, and logs failures, as etcd's
 * `etcdhttp/health.go` does.
 */
export class Probes {
  readonly #member: Member;
  readonly #logger: Logger;
  readonly #probes: typeof PROBES;
  readonly #tallies = new Map<string, CheckTally>();

  constructor(member: Member, logger: Logger, situation?: () => Situation) {
    this.#probes = situation === undefined ? PROBES : withMembersFile(situation);
    this.#member = member;
    this.#logger = logger;
  }

  /** One element for each check that has run. */
  get tallies(): Iterable<CheckTally> {
    return this.#tallies.values();
  }

  /** The page of `/livez`, `/readyz` or `/readyz/<check>`; undefined for other paths. */
  find(path: string): PageMaker | undefined {
    const [, probe = "", , name] = /^\/(livez|readyz)(\/(\w+))?$/.exec(path) ?? [];
    const checks = this.#probes[probe];
    if (checks === undefined) return undefined;
    if (name === undefined) {
      const make: PageMaker["make"] = (head) => {
        const excluded = new Set(head.query.getAll("exclude").filter((each) => each !== ""));
        const names = Object.keys(checks).filter((each) => !excluded.delete(each));
        if (excluded.size > 0) this.#logMissing(excluded);
        return this.#run(probe, names, head);
      };
      return { isGetOnly: true, make };
    }
    if (!Object.hasOwn(checks, name)) return undefined;
    return { isGetOnly: true, make: (head) => this.#run(probe, [name], head) };
  }

  async #run(probe: string, names: readonly string[], { path, query }: RequestHead): Promise<Page> {
    let text = "";
    let isWell = true;
    for (const name of names) {
      const failure = await this.#probes[probe]![name]!(this.#member);
      this.#count(probe, name, failure === undefined);
      if (failure !== undefined) isWell = false;
      text += failure === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${failure}\n`;
    }
    const logger = this.#logger;
    if (!isWell) {
      logger.error("Health check error", { path, reason: text, "status-code": 503 });
      return errorPage(503, text);
    }
    logger.debug("Health check OK", { path, reason: text, "status-code": 200 });
    const page = errorPage(200, "ok");
    return query.has("verbose") ? { ...page, body: text + page.body } : page;
  }

  /** A query may exclude checks that this version does not have: that gives a warning only. */
  #logMissing(names: ReadonlySet<string>): void {
    const missing = [...names].map(quoteText).join(",");
    const fields = { "missing-health-checks": missing };
    this.#logger.warn("some health checks cannot be excluded", fields);
  }

  #count(probe: string, name: string, isWell: boolean): void {
    const key = `${probe}/${name}`;
    let tally = this.#tallies.get(key);
    if (tally === undefined) {
      tally = { probe, name, isWell, success: 0, error: 0 };
      this.#tallies.set(key, tally);
    }
    tally.isWell = isWell;
    if (isWell) tally.success++;
    else tally.error++;
  }
}
