import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIP } from "node:net";
import { errnoText } from "../../common/base/index.ts";
import type { Logger } from "../../common/observe/index.ts";
import { type HostPort, joinHostPort } from "../../wire/sockets/index.ts";
import type { Responder } from "./responder.ts";

/** While this many answers wait in the send queue, queries are dropped. Clients repeat them. */
const WAITING_MAX = 1024;

/**
 * A receive buffer for some thousand queries while the process pauses. The system may grant less.
 */
const RECEIVE_BYTES = 2 * 1024 * 1024;

/**
 * Answers datagrams on an IP address. Rejects with Go's error text if it cannot bind the address.
 */
export async function serveUdp(
  { host, port }: HostPort,
  responder: Responder,
  logger: Logger,
): Promise<Socket> {
  const family = isIP(host);
  const socket = createSocket({
    type: family === 6 ? "udp6" : "udp4",
    // All addresses here are numeric. Node's own look-up would check each one, and wait a tick.
    lookup: (address, _options, done) => done(null, address, family),
  });
  socket.on("message", (query, from) => {
    // Only a forged datagram comes from port 0, and `send` would throw for it.
    if (from.port === 0 || socket.getSendQueueCount() >= WAITING_MAX) return responder.drop();
    const response = responder.respond(query, "udp");
    if (response instanceof Promise) {
      // `send` throws if the server has closed meanwhile.
      response
        .then((late) => socket.send(late, from.port, from.address))
        .catch(() => responder.drop());
    } else if (response !== undefined) socket.send(response, from.port, from.address);
  });
  try {
    await Promise.all([once(socket, "listening"), socket.bind(port, host)]);
  } catch (error) {
    socket.close();
    const why = errnoText(error as Error);
    throw new Error(`listen udp ${joinHostPort(host, port)}: bind: ${why}`, { cause: error });
  }
  socket.on("error", (error) => logger.warn("receiving a DNS query failed", { error }));
  socket.setRecvBufferSize(RECEIVE_BYTES);
  return socket;
}
