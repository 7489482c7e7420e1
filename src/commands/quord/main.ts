/**
 * The subcommands that run no member. They load `apps.ts` instead of `server.ts`, because the
 * member's code would cost them memory.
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
