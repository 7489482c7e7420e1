/** The parts from which `testing` makes a member in another program. quord begins in `main.ts`. */
export { prepareClientTls } from "./client-tls.ts";
export { type Config, makeConfig } from "./config/config.ts";
export { parseFlags } from "./config/flags.ts";
export { openCredentials } from "./credentials.ts";
export { type Front, newFront } from "./front.ts";
export { KvServer } from "./kv-server.ts";
export { type Host, machine } from "./machine/host.ts";
export { MemoryGauge } from "./machine/memory.ts";
export { loopTime } from "./machine/time.ts";
