import { type Address, Listener, type ListenerOptions } from "../../wire/sockets/index.ts";
import { DRAIN_MS, Http1Server, type Http1ServerOptions, Intake } from "../grpc-and-json/index.ts";
import { clientTurnBudget } from "./turn-budget.ts";

type Options = Omit<Http1ServerOptions, "intake"> &
  Pick<ListenerOptions, "secure" | "allowsPlain" | "connectionsMax">;

interface Closable {
  /** Closes the port and its connections at once. */
  readonly close: () => void;
  /** Closes the port, lets the requests under way finish for a moment, and closes the rest. */
  readonly drain: () => Promise<void>;
}

/**
 * Serves HTTP/1.1 for a program that is not a member, and drops clients of HTTP/2. Ports that share
 * an `intake` are served in one round-robin. Rejects if the address is not available.
 */
export async function listenHttp1(
  address: Address,
  options: Options,
  intake?: Intake,
): Promise<Closable & { readonly port: number }> {
  const { listener, close, drain } = newHttp1Listener(options, intake);
  await listener.listen(address).catch((error: unknown) => {
    close();
    throw error;
  });
  return { port: listener.port, close, drain };
}

/** The listener of `listenHttp1`, without a port. */
export function newHttp1Listener(
  options: Options,
  intake = new Intake(clientTurnBudget({ pendingProposals: 0 })),
): Closable & { readonly listener: Listener } {
  const http1 = new Http1Server({ ...options, intake });
  const listener = new Listener({
    ...options,
    kind: "pages",
    onHttp1: (socket, head, ready) => http1.accept(socket, head, ready),
    onHttp2: (socket) => socket.destroy(),
  });
  const close = (): void => [listener, http1].forEach((part) => part.close());
  const drain = async (): Promise<void> => {
    listener.stop();
    await http1.drain(DRAIN_MS);
    close();
  };
  return { listener, close, drain };
}
