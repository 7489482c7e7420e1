/**
 * These commands are only clients of a cluster. They do not load the member's code, which would
 * cost them memory.
 */
const APPS = [
  "agent",
  "backup",
  "gateway",
  "grpc-proxy",
  "completion",
  "__complete",
  "__completeNoDesc",
];

const argv = process.argv.slice(2);
if (APPS.includes(argv[0] ?? "")) void import("./apps.ts").then(({ runApp }) => runApp(argv));
else void import("./server.ts").then(({ runServer }) => runServer(argv));
