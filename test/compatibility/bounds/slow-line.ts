import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";

/** 200 Mbit/s. */
const BYTES_PER_MS = 25_000;

/**
 * Relays connections to a port of 127.0.0.1 until the process ends, and resolves to its own port.
 * All connections and both directions share one rate.
 */
export async function slowLineTo(port: number): Promise<number> {
  let freeAtMs = 0;
  async function* slowly(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      const nowMs = performance.now();
      freeAtMs = Math.max(freeAtMs, nowMs) + chunk.length / BYTES_PER_MS;
      if (freeAtMs - nowMs > 1) await sleep(freeAtMs - nowMs);
      yield chunk;
    }
  }
  const server = createServer({ noDelay: true }, (near) => {
    const far = connect({ port, host: "127.0.0.1", noDelay: true });
    pipeline(near, slowly, far, () => {});
    pipeline(far, slowly, near, () => {});
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return (server.address() as AddressInfo).port;
}
