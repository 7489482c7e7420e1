import { type Address, Listener, type ListenerOptions } from "../../wire/sockets/index.ts";
import { Http1Server, type Http1ServerOptions, Intake } from "../grpc-and-json/index.ts";
import { clientTurnBudget } from "./turn-budget.ts";

type Options = Omit<Http1ServerOptions, "intake"> &
  Pick<ListenerOptions, "secure" | "connectionsMax">;

/**
 * Serves HTTP/1.1 for a program that is not a member, and drops clients of HTTP/2. Ports that share
 * an `intake` are served in one round-robin. Rejects if the address is not available.
 */
export async function listenHttp1(
  address: Address,
  options: Options,
  intake = new Intake(clientTurnBudget({ pendingProposals: 0 })),
): Promise<{ readonly port: number; close(): void }> {
  const http1 = new Http1Server({ ...options, intake });
  const listener = new Listener({
    ...options,
    onHttp1: (socket, head, ready) => http1.accept(socket, head, ready),
    onHttp2: (socket) => socket.destroy(),
  });
  const close = (): void => [listener, http1].forEach((part) => part.close());
  await listener.listen(address).catch((error: unknown) => {
    close();
    throw error;
  });
  return { port: listener.port, close };
}
