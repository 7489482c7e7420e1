import { startTestServer } from "../../../../src/server/embedded/index.ts";
import { describePlace } from "./places.ts";

describePlace("/v1/ on a member", startTestServer, { isMounted: false });
describePlace("/v1/ in front of a client", startTestServer, { isMounted: true });
