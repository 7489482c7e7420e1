import { type Address, Listener, type ListenerOptions } from "../../wire/sockets/index.ts";
import { Http1Server, type Http1ServerOptions, Intake } from "../grpc-and-json/index.ts";
import { clientTurnBudget } from "./turn-budget.ts";

type Options = Omit<Http1ServerOptions, "intake"> &
  Pick<ListenerOptions, "secure" | "allowsPlain" | "connectionsMax">;

/**
 * Serves HTTP/1.1 for a program that is not a member, and drops clients of HTTP/2. Ports that share
 * an `intake` are served in one round-robin. Rejects if the address is not available.
 */
export async function listenHttp1(
  address: Address,
  options: Options,
  intake?: Intake,
): Promise<{ readonly port: number; close(): void }> {
  const { listener, close } = newHttp1Listener(options, intake);
  await listener.listen(address).catch((error: unknown) => {
    close();
    throw error;
  });
  return { port: listener.port, close };
}

/** The listener of `listenHttp1`, without a port. */
export function newHttp1Listener(
  options: Options,
  intake = new Intake(clientTurnBudget({ pendingProposals: 0 })),
): { readonly listener: Listener; readonly close: () => void } {
  const http1 = new Http1Server({ ...options, intake });
  const listener = new Listener({
    ...options,
    kind: "pages",
    onHttp1: (socket, head, ready) => http1.accept(socket, head, ready),
    onHttp2: (socket) => socket.destroy(),
  });
  return { listener, close: () => [listener, http1].forEach((part) => part.close()) };
}
