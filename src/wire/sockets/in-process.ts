/**
 * Names of servers that run in this process without a port. Client and server may come from
 * different copies of this module, so they meet at a global symbol.
 */
import type { Socket } from "node:net";

const servers = globalThis as Record<symbol, (() => Socket) | undefined>;

const keyOf = (name: string): symbol => Symbol.for(`quord memory://${name}`);

/** Makes `connect` answer `dialInProcess(name)`. Returns a function that removes the name. */
export function listenInProcess(name: string, connect: () => Socket): () => void {
  Object.defineProperty(servers, keyOf(name), { value: connect, configurable: true });
  return () => void delete servers[keyOf(name)];
}

/** Returns a connected socket. Throws if no server has the name. */
export function dialInProcess(name: string): Socket {
  const connect = servers[keyOf(name)];
  if (connect !== undefined) return connect();
  throw new Error(
    `dial memory://${name}: the test server is closed, or runs in another process, thread or test file`,
  );
}
