import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import type { TLSSocket } from "node:tls";
import { after } from "../../../common/timers/index.ts";
import { linkedCertificates } from "../../../wire/tls/index.ts";
import type { ClientTls } from "../calls/connection.ts";
import { parseEndpoint, tlsFor } from "./endpoint.ts";
import { openSocket } from "./socket.ts";

const PAGE_CHARS_MAX = 16 * 1024 * 1024;

interface PageOptions {
  readonly tls: ClientTls | undefined;
  readonly timeoutMs: number;
  /** Gets the server's certificate and those of its authorities, in DER, if TLS is used. */
  readonly onCertificates?: (chain: readonly Buffer[]) => void;
  /** Called if the server has asked for a client certificate. */
  readonly onCertificateRequest?: () => void;
  /** Gets the header fields of the response, whatever its status. */
  readonly onHeaders?: (headers: IncomingHttpHeaders) => void;
}

/**
 * Fetches a page such as `/metrics` from a member, over HTTP/1.1. Rejects unless it comes in time,
 * with status 200.
 */
export async function fetchPage(
  endpoint: string,
  path: string,
  { tls, timeoutMs, onCertificates, onCertificateRequest, onHeaders }: PageOptions,
): Promise<string> {
  const address = parseEndpoint(endpoint);
  const until = performance.now() + timeoutMs;
  const socket = await openSocket(address, tlsFor(address, tls), {
    timeoutMs,
    protocol: "http/1.1",
  });
  const timer = after(until - performance.now(), () => socket.destroy());
  try {
    if ("encrypted" in socket) {
      const secure = socket as TLSSocket;
      onCertificates?.(linkedCertificates(secure));
      // A client learns the server's signature algorithms only from its request for a certificate.
      if (secure.getSharedSigalgs().length > 0) onCertificateRequest?.();
    }
    const request = { path, headers: { host: address.serverName }, createConnection: () => socket };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      process.getBuiltinModule("node:http").get(request, resolve).on("error", reject);
    });
    onHeaders?.(response.headers);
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
