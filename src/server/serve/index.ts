/**
 * Joins the modules to a running server, and stops it. `kv-server.ts` is a member with its API and
 * no ports; `frontend.ts` adds gRPC, JSON and the pages; `serve.ts` adds ports, TLS and peers.
 */
export { selfSigned } from "./auto-tls.ts";
export { isSecure, prepareClientTls } from "./client-tls.ts";
export { clientTurnBudget } from "./turn-budget.ts";
export { openCredentials } from "./credentials.ts";
export { standByDamaged } from "./damaged.ts";
export { type Frontend, newFrontend } from "./frontend.ts";
export { KvServer } from "./kv-server.ts";
export { ListedServer } from "./listed.ts";
export { type Running, serve } from "./serve.ts";
export { logRunning, ownName, reportFailure } from "./start-failure.ts";
export { listenHttp1 } from "./http1-port.ts";
