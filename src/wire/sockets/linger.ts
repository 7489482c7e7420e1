import type { Socket } from "node:net";
import { after } from "../../common/timers/index.ts";

/** Destroys a socket unless it closes within `ms`. The timer ends with the socket. */
export function destroyAfter(socket: Socket, ms: number): void {
  if (socket.destroyed) return;
  const timer = after(ms, () => socket.destroy()).unref();
  socket.once("close", () => timer.stop());
}
