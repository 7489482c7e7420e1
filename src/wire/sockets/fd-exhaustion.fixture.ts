import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { sleep } from "../../common/timers/index.ts";
import { Listener } from "./index.ts";

/**
 * Runs with few file descriptors. Opens connections to its own listener until there are no
 * descriptors left, waits, and closes them. Then prints whether the listener still serves, and how
 * busy it was.
 */
const listener = new Listener({
  onHttp2: (socket, head, ready) => {
    ready();
    socket.end(`h2 ${head.length}`);
  },
});
await listener.listen({ kind: "tcp", secure: false, host: "127.0.0.1", port: 0 });

function dial(): Socket {
  return connect(listener.port, "127.0.0.1").on("error", () => {});
}

const sockets = Array.from({ length: 60 }, dial);
await sleep(300);
const before = process.cpuUsage();
await sleep(800);
const busy = process.cpuUsage(before);
for (const socket of sockets) socket.destroy();
await sleep(200);
const socket = dial();
socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const [served] = (await once(socket, "data")) as [Buffer];
const busyMs = (busy.user + busy.system) / 1000;
process.stdout.write(JSON.stringify({ served: served.toString(), busyMs }));
process.exit(0);
