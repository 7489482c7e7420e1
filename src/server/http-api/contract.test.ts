import { startTestServer } from "../embedded/index.ts";
import { CONTRACTS } from "./contract.testkit.ts";
import { policiesContract } from "./policies-contract.testkit.ts";
import { describeContracts } from "./run-contracts.testkit.ts";

const contracts = [...CONTRACTS, policiesContract];

describeContracts("/v1/ on a member", startTestServer, { isMounted: false, contracts });
describeContracts("/v1/ in front of a client", startTestServer, { isMounted: true, contracts });
