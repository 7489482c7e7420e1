import { startMember } from "../../lib/processes.ts";
import { ApiClient } from "../discovery/http/api-client.ts";
import { describeCluster, SERVER_FLAGS } from "./fixture.ts";
import { compactionClaims, listClaims, userClaims } from "./revisions.ts";
import { timeClaims } from "./times.ts";

describeCluster(
  "the history on a member",
  async (opened) => {
    const member = await startMember("quord", { flags: SERVER_FLAGS });
    opened.defer(async () => void (await member.kill()));
    return { endpoint: member.endpoint, api: new ApiClient(member.endpoint), hasTimes: true };
  },
  [listClaims, timeClaims, compactionClaims, userClaims],
);
