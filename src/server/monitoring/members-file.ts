/** What a process with a members file shows about following it. */
import { type Family, metricsPage } from "../../common/observe/index.ts";
import { CODE } from "../../wire/proto/index.ts";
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

const JSON_FIELDS = { "Content-Type": "application/json" };

const AWAY = "this member serves no clients now; the page /members-file says why";
const RETRY_FIELDS = { "Retry-After": "1" };

/** `GET /members-file`. */
export function situationPage(situation: () => Situation): PageMaker {
  const make = async (): Promise<Page> => {
    return { status: 200, fields: JSON_FIELDS, body: `${JSON.stringify(situation())}\n` };
  };
  return { isGetOnly: true, make };
}

export function waitingFamily(situation: (() => Situation) | undefined): Family {
  return {
    name: "quord_members_waiting",
    type: "gauge",
    help: "1 while the member waits for the cluster to be what its members file says.",
    samples: () => {
      const reason = situation?.().waiting?.reason;
      return reason === undefined ? [] : [[{ reason }, 1]];
    },
  };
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

/** The pages of a process that serves no clients: it is live, and not ready. */
export function standbyPages(situation: () => Situation): Pages {
  const reason = (): string => situation().waiting?.text ?? "the member is starting";
  const pages: ReadonlyMap<string, () => Page> = new Map([
    ["/livez", () => errorPage(200, "ok")],
    ["/readyz", () => errorPage(503, `[-]members_file failed: ${reason()}`)],
    ["/health", () => errorPage(503, JSON.stringify({ health: "false", reason: reason() }))],
    [
      "/metrics",
      (): Page => ({
        status: 200,
        fields: { "Content-Type": "text/plain; version=0.0.4" },
        body: metricsPage([waitingFamily(situation)]),
      }),
    ],
  ]);
  return {
    folders: [],
    find: (path) => {
      if (path === "/members-file") return situationPage(situation);
      if (path === "/version" || path.startsWith("/v3/")) return UNAVAILABLE;
      const page = pages.get(path.replace(/^(\/(?:livez|readyz))\/\w+$/, "$1"));
      return page && { isGetOnly: true, make: async () => page() };
    },
  };
}
