/**
 * Locks for Windows, where Node cannot lock a file that it also shares. The holder listens on a
 * pipe that is named after the file's id, so all paths to a file lead to one lock. Only one process
 * of a machine can create that pipe, and it vanishes with that process.
 */
import { once } from "node:events";
import { fstatSync } from "node:fs";
import type { Server } from "node:net";

/** Every program loads this module first, and only few need sockets that early. */
const net = () => process.getBuiltinModule("node:net");

const held = new Map<number, Server>();

/**
 * Locks an open file or directory until `releasePipeLock`. Resolves to false if it is locked
 * already, and rejects with the system's error.
 */
export async function takePipeLock(fd: number): Promise<boolean> {
  const { dev, ino } = fstatSync(fd, { bigint: true });
  // Releases of libuv agree only on the lower half of a volume's serial number.
  const pipe = `\\\\.\\pipe\\quord-lock-${BigInt.asUintN(32, dev)}-${ino}`;
  // Wine lets a second process create the pipe.
  if (await answers(pipe)) return false;
  const server = net()
    .createServer((socket) => socket.destroy())
    .unref();
  try {
    await once(server.listen({ path: pipe, exclusive: true }), "listening");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return false;
    throw error;
  }
  // A connection that cannot be accepted does not affect the lock.
  server.on("error", () => {});
  held.set(fd, server);
  return true;
}

/** Ends the lock of a descriptor, if it has one. */
export function releasePipeLock(fd: number): void {
  detachPipeLock(fd)();
}

/** Lets the lock of a descriptor, if any, outlast its closing. Returns the function that ends it. */
export function detachPipeLock(fd: number): () => void {
  const server = held.get(fd);
  held.delete(fd);
  return () => void server?.close();
}

function answers(pipe: string): Promise<boolean> {
  const socket = net().connect({ path: pipe });
  return once(socket, "connect")
    .then(() => true)
    .catch(() => false)
    .finally(() => socket.destroy());
}
