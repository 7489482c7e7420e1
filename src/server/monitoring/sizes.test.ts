import assert from "node:assert/strict";
import { Logger } from "../../common/observe/index.ts";
import type { RequestHead } from "../grpc-and-json/index.ts";
import { serverTest } from "../../../test/reliability/sim/scripted/cluster.ts";
import type { Metrics } from "./metrics/metrics.ts";
import { MetricsPages } from "./pages.ts";

for (const [disk, ms] of Object.entries({ sound: 0.1, hung: 1e9 })) {
  serverTest(
    `the sizes of /metrics include deferred writes, on a ${disk} disk`,
    async (cluster) => {
      const { leader } = cluster;
      const { member } = leader;
      await cluster.deferCommits();
      await leader.put("large", "v".repeat(200_000));
      leader.diskMs = () => ms;
      let shown = member.db.inUseBytes;
      assert.ok(shown < 200_000);
      const metrics = { page: () => (shown = member.db.inUseBytes) } as unknown as Metrics;
      const pages = new MetricsPages(member, new Logger({ level: "fatal" }), () => metrics);
      await pages.find("/metrics")!.make({} as RequestHead);
      assert.ok(shown > 200_000);
    },
  );
}
