import assert from "node:assert/strict";
import { Reporter, stateOf } from "../../../../src/client/rollouts/index.ts";
import { Space } from "../../../../src/client/sdk/space.ts";
import type { Scenarios } from "../scenario.ts";

export const scenarios: Scenarios = {
  "machines are listed beside a key and its folder, and follow a change": async (scenario) => {
    const { page, goto, client, screenshot, expectAccessible } = scenario;
    const key = { prefix: "fleet/app.yaml", isExact: true };
    const reporter = new Reporter(Space.coreOf(client).rpc, {
      machine: "<b>web1",
      ttlSeconds: 600,
      onError: () => {},
    });
    const report = async (failure?: string): Promise<void> => {
      const keys = [stateOf(key, [(await client.get(key.prefix))!])];
      reporter.set({ name: "/etc/shop/app.yaml", keys, failure });
    };
    const table = page.getByRole("table", { name: "Machines" });
    const shows = (state: string) => table.getByText(state, { exact: true }).waitFor();
    try {
      await client.put(key.prefix, "workers: 4");
      await report();
      await goto("/keys?prefix=fleet/&key=fleet/app.yaml");
      await shows("current");
      assert.match(await table.innerText(), /<b>web1/);
      await client.put(key.prefix, "workers: 8");
      await shows("behind");
      await screenshot("machines-of-a-key");
      await report("check: exit status 1");
      await goto("/keys?prefix=fleet/");
      await shows("check: exit status 1");
      await expectAccessible();
      await screenshot("machines-of-a-folder");
    } finally {
      await reporter.close();
      await client.delete({ prefix: "fleet/" });
    }
  },
};
