/** What a process with a members file shows about following it. */
import { type Family, metricsPage } from "../../common/observe/index.ts";
import { errorPage, type Page, type PageMaker, type Pages } from "../grpc-and-json/index.ts";
import type { Situation } from "../members-file/index.ts";

const JSON_FIELDS = { "Content-Type": "application/json" };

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
      const page = pages.get(path.replace(/^(\/(?:livez|readyz))\/\w+$/, "$1"));
      return page && { isGetOnly: true, make: async () => page() };
    },
  };
}
