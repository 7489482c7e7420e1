import { startTestServer } from "../embedded/index.ts";
import { describeContracts } from "./run-contracts.testkit.ts";

describeContracts("/v1/ on a member", startTestServer, { isMounted: false });
describeContracts("/v1/ in front of a client", startTestServer, { isMounted: true });
