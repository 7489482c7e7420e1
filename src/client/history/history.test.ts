import { startMember } from "../../../test/lib/processes.ts";
import { describeCluster, Fixture } from "../../../test/lib/clients/fixture.ts";
import { compactionClaims, listClaims, SERVER_FLAGS, userClaims } from "./revisions.testkit.ts";
import { timeClaims } from "./times.testkit.ts";

describeCluster(
  "the history on a member",
  async (opened) => {
    const member = await startMember("quord", { flags: SERVER_FLAGS });
    opened.defer(async () => void (await member.kill()));
    return new Fixture({ endpoints: member.endpoint, timeoutMs: 60_000 });
  },
  [listClaims, timeClaims, compactionClaims, userClaims],
);
