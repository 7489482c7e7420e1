import type { IncomingMessage } from "node:http";
import { after } from "../../../common/timers/index.ts";
import type { ClientTls } from "../calls/connection.ts";
import { parseEndpoint, tlsFor } from "./endpoint.ts";
import { openSocket } from "./socket.ts";

const PAGE_CHARS_MAX = 16 * 1024 * 1024;

/** The text of a member's page, over HTTP/1.1. Rejects unless it comes in time, with status 200. */
export async function fetchPage(
  endpoint: string,
  path: string,
  { tls, timeoutMs }: { readonly tls: ClientTls | undefined; readonly timeoutMs: number },
): Promise<string> {
  const address = parseEndpoint(endpoint);
  const socket = await openSocket(address, tlsFor(address, tls), {
    timeoutMs,
    protocol: "http/1.1",
  });
  const timer = after(timeoutMs, () => socket.destroy());
  try {
    const request = { path, headers: { host: address.serverName }, createConnection: () => socket };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      process.getBuiltinModule("node:http").get(request, resolve).on("error", reject);
    });
    if (response.statusCode !== 200) throw new Error(`${path}: status ${response.statusCode}`);
    let text = "";
    for await (const chunk of response.setEncoding("utf8")) {
      text += chunk;
      if (text.length > PAGE_CHARS_MAX) throw new Error(`${path}: the page is too long`);
    }
    return text;
  } finally {
    timer.stop();
    socket.destroy();
  }
}
