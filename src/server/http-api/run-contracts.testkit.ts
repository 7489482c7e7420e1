/** Runs the contracts against one server of `/v1/`. */
import { after, before, describe } from "node:test";
import { Fixture } from "../../../test/clients/discovery/directory/fixture.ts";
import { CONTRACTS, type Target } from "./contract.testkit.ts";
import { mount } from "./mount.testkit.ts";
import { ApiClient } from "../../../test/lib/api-client.ts";
import { ROOT_USER, usersContract } from "./users-contract.testkit.ts";

export interface Cluster {
  readonly endpoints: string[];
  close(): Promise<unknown>;
}

/** A mounted API calls with root's client, but its callers must not get root's rights. */
export function describeContracts(
  name: string,
  start: () => Promise<Cluster>,
  { isMounted, contracts = CONTRACTS }: { isMounted: boolean; contracts?: typeof CONTRACTS },
): void {
  describe(name, () => {
    const opened = new AsyncDisposableStack();
    let target: Target;
    before(async () => {
      const { endpoints } = opened.adopt(
        await start(),
        async (cluster) => void (await cluster.close()),
      );
      const { rpc } = opened.adopt(new Fixture({ endpoints, user: ROOT_USER }), (fixture) =>
        fixture.close(),
      );
      const api = isMounted ? opened.use(await mount(rpc)).api : new ApiClient(endpoints[0]!);
      target = { api, rpc };
    });
    after(() => opened.disposeAsync());
    for (const contract of [...contracts, usersContract]) contract(() => target);
  });
}
