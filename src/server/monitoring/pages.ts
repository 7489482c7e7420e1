import type { Logger } from "../../common/observe/index.ts";
import { SERVER_VERSION } from "../../state/cluster/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import {
  errorPage,
  type Page,
  type PageMaker,
  type Pages,
  type RequestHead,
} from "../grpc-and-json/index.ts";
import type { Situation } from "../members-file/index.ts";
import { debugVars } from "./debug-vars.ts";
import { Health } from "./health.ts";
import { situationPage } from "./members-file.ts";
import type { Metrics } from "./metrics/metrics.ts";
import { findProfile, PROFILES_FOLDER } from "./profiles.ts";
import { Probes } from "./probes.ts";
import { Coalesced } from "./coalesced.ts";

type Make = PageMaker["make"];
type NewMetrics = (tallies: { probes: Probes; health: Health }) => Metrics;

/** Health and metrics, which every HTTP port serves. */
export class MetricsPages implements Pages {
  readonly folders: readonly string[] = [];
  readonly #probes: Probes;
  readonly #health: Health;
  readonly #newMetrics: NewMetrics;
  readonly #situation: PageMaker | undefined;
  #metrics: Metrics | undefined;

  constructor(member: Member, logger: Logger, newMetrics: NewMetrics, situation?: () => Situation) {
    this.#situation = situation && situationPage(situation);
    this.#probes = new Probes(member, logger, situation);
    this.#health = new Health(member, logger);
    this.#newMetrics = newMetrics;
  }

  find(path: string): PageMaker | undefined {
    if (path === "/health") return getOnly((head) => this.#health.page(head));
    if (path === "/metrics") return { isGetOnly: false, make: (head) => this.#page(head) };
    return path === "/members-file" ? this.#situation : this.#probes.find(path);
  }

  /** The tables of metrics are built at the first request. */
  #page(head: RequestHead): Promise<Page> {
    this.#metrics ??= this.#newMetrics({ probes: this.#probes, health: this.#health });
    return this.#metrics.page(head);
  }
}

/** All pages of the client ports. */
export class ClientPages implements Pages {
  readonly folders: readonly string[];
  readonly #member: Member;
  readonly #common: MetricsPages;
  readonly #vars: Coalesced<Page>;

  constructor(options: { member: Member; common: MetricsPages; hasProfiles: boolean }) {
    this.#member = options.member;
    this.#common = options.common;
    this.#vars = new Coalesced(() => debugVars(options.member));
    this.folders = options.hasProfiles ? [PROFILES_FOLDER] : [];
  }

  find(path: string): PageMaker | undefined {
    if (path === "/version") return getOnly(async () => this.#version());
    if (path === "/debug/vars") return getOnly(() => this.#vars.ask());
    if (this.folders.some((folder) => path.startsWith(folder))) {
      return findProfile(path) ?? { isGetOnly: false, make: async () => UNKNOWN_PROFILE };
    }
    return this.#common.find(path);
  }

  #version(): Page {
    const { members } = this.#member.state;
    const versions = {
      etcdserver: SERVER_VERSION,
      etcdcluster: members.version || "not_decided",
      storage: members.storageVersion || "unknown",
    };
    const fields = { "Content-Type": "application/json" };
    return { status: 200, fields, body: JSON.stringify(versions) };
  }
}

function getOnly(make: Make): PageMaker {
  return { isGetOnly: true, make };
}

const UNKNOWN_PROFILE = errorPage(404, "Unknown profile");
