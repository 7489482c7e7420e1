/** The answers of a process that serves no clients: it follows a members file, or is damaged. */
import { metricsPage } from "../../common/observe/index.ts";
import { CODE } from "../../wire/proto/index.ts";
import { type Damage, damageText } from "../data-dir/index.ts";
import {
  type Access,
  apiCorsFields,
  errorPage,
  type Mount,
  type Page,
  type PageMaker,
  type Pages,
} from "../grpc-and-json/index.ts";
import type { Situation } from "../members-file/index.ts";
import { damagedFamily, damageFields, nextStepOf } from "./damage.ts";
import { JSON_FIELDS, situationPage, waitingFamily } from "./members-file.ts";

const AWAY = "this member serves no clients now; the page /readyz says why";
const RETRY_FIELDS = { "Retry-After": "1" };

export interface StandbySources {
  /** Set in a process with a members file. */
  readonly situation?: () => Situation;
  /** Gives the damage for as long as the process has damaged data. */
  readonly damage?: () => Damage | undefined;
}

/** The answer of the JSON gateway in a process that serves no clients. */
const UNAVAILABLE: PageMaker = {
  isGetOnly: false,
  make: async () => ({
    status: 503,
    fields: { ...JSON_FIELDS, ...RETRY_FIELDS },
    body: JSON.stringify({ code: CODE.unavailable, message: AWAY }),
  }),
};

/** `/v1/` in a process that serves no clients. A 404 would say that a key does not exist. */
export function standbyApi(access: Access): Mount {
  const problem = JSON.stringify({ title: "Service Unavailable", status: 503, detail: AWAY });
  const serve: Mount["serve"] = (exchange) => {
    const origin = exchange.field("origin");
    const cors = origin !== undefined && access.namesOrigin(origin) ? apiCorsFields(origin) : {};
    if (exchange.method === "OPTIONS") return exchange.respond(200, cors, "");
    // An `EventSource` never reconnects after a status other than 200, or one without CORS fields.
    if (exchange.method === "GET" && exchange.field("accept") === "text/event-stream") {
      const fields = { ...cors, "Content-Type": "text/event-stream" };
      return exchange.respond(200, fields, `event: problem\ndata: ${problem}\n\n`);
    }
    const fields = { ...cors, "Content-Type": "application/problem+json", ...RETRY_FIELDS };
    exchange.respond(503, fields, `${problem}\n`);
  };
  return { bodyBytesMax: 0, serve };
}

/** The process is live, since a restart would not help, and it is not ready. */
export function standbyPages(sources: StandbySources): Pages {
  const { situation } = sources;
  return {
    folders: [],
    find: (path) => {
      if (path === "/members-file") return situation && situationPage(situation);
      if (path === "/version" || path.startsWith("/v3/")) return UNAVAILABLE;
      const page = pageAt(path.replace(/^(\/(?:livez|readyz))\/\w+$/, "$1"), sources);
      return page && { isGetOnly: true, make: async () => page };
    },
  };
}

function pageAt(path: string, sources: StandbySources): Page | undefined {
  const [situation, damage] = [sources.situation?.(), sources.damage?.()];
  const reason = damage
    ? `${damageText(damage)}. ${nextStepOf(damage, situation)}`
    : (situation?.waiting?.text ?? "the member is starting");
  switch (path) {
    case "/livez":
      return errorPage(200, "ok");
    case "/readyz":
      return errorPage(503, `[-]${damage ? "data_corruption" : "members_file"} failed: ${reason}`);
    case "/health":
      return errorPage(503, JSON.stringify({ health: "false", reason }));
    case "/metrics": {
      const body = metricsPage([waitingFamily(sources.situation), damagedFamily(damage)]);
      return { status: 200, fields: { "Content-Type": "text/plain; version=0.0.4" }, body };
    }
    case "/damage": {
      if (damage === undefined) return undefined;
      const body = `${JSON.stringify(damageFields(damage, situation))}\n`;
      return { status: 200, fields: JSON_FIELDS, body };
    }
    default:
      return undefined;
  }
}
