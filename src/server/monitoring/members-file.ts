/** What a process with a members file shows about following it. */
import type { Family } from "../../common/observe/index.ts";
import type { Page, PageMaker } from "../grpc-and-json/index.ts";
import type { Situation } from "../members-file/index.ts";

export const JSON_FIELDS = { "Content-Type": "application/json" };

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

/** A repair may begin and end between two scrapes, and then only this shows the damage. */
export function repairsFamily(situation: (() => Situation) | undefined): Family {
  return {
    name: "quord_member_repairs_total",
    type: "counter",
    help: "How often this process has given up damaged data to rejoin.",
    samples: () => [[{}, situation?.().repairs ?? 0]],
  };
}
