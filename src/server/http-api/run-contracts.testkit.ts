/** Runs the contracts against one server of `/v1/`. */
import { describeCluster, Fixture } from "../../../test/lib/clients/fixture.ts";
import { CONTRACTS } from "./contract.testkit.ts";
import { mount } from "./mount.testkit.ts";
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
  const open = async (opened: AsyncDisposableStack): Promise<Fixture> => {
    const cluster = await start();
    opened.defer(async () => void (await cluster.close()));
    const fixture = new Fixture({ endpoints: cluster.endpoints, user: ROOT_USER });
    if (isMounted) fixture.api = opened.use(await mount(fixture.rpc)).api;
    return fixture;
  };
  describeCluster(name, open, [...contracts, usersContract]);
}
