import { startMember } from "../../../test/lib/processes.ts";
import { ApiClient } from "../../../test/lib/api-client.ts";
import { describeCluster, SERVER_FLAGS } from "../../../test/clients/history/fixture.ts";
import { compactionClaims, listClaims, userClaims } from "./revisions.testkit.ts";
import { timeClaims } from "./times.testkit.ts";

describeCluster(
  "the history on a member",
  async (opened) => {
    const member = await startMember("quord", { flags: SERVER_FLAGS });
    opened.defer(async () => void (await member.kill()));
    return { endpoint: member.endpoint, api: new ApiClient(member.endpoint), hasTimes: true };
  },
  [listClaims, timeClaims, compactionClaims, userClaims],
);
