import type { Server } from "node:http";
import type { Socket } from "node:net";
import type { Takeover } from "./listener.ts";

/**
 * Gives connections to an HTTP server of Node's. The server is created for the first one, and does
 * not listen itself.
 */
export function toNodeServer(makeServer: () => Server): Takeover {
  const waiting = new WeakMap<Socket, () => void>();
  let server: Server | undefined;
  const make = (): Server => {
    const made = makeServer();
    // Node's server starts its timeouts at this event (see Node's docs).
    made.emit("listening");
    for (const event of ["request", "upgrade"]) {
      made.on(event, ({ socket }: { socket: Socket }) => waiting.get(socket)?.());
    }
    return made;
  };
  return (socket, head, ready) => {
    server ??= make();
    waiting.set(socket, ready);
    socket.pause();
    if (head.length > 0) socket.unshift(head);
    server.emit("connection", socket);
    socket.resume();
  };
}
