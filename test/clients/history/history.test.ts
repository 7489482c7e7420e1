import { startMember } from "../../lib/processes.ts";
import { ApiClient } from "../discovery/http/api-client.ts";
import { describePlace, SERVER_FLAGS } from "./place.ts";
import { compactionClaims, listClaims, userClaims } from "./revisions.ts";
import { timeClaims } from "./times.ts";

describePlace(
  "the history on a member",
  async (opened) => {
    const member = await startMember("quord", { flags: SERVER_FLAGS });
    opened.defer(async () => void (await member.kill()));
    return { endpoint: member.endpoint, api: new ApiClient(member.endpoint), hasTimes: true };
  },
  [listClaims, timeClaims, compactionClaims, userClaims],
);
