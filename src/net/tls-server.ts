/** TLS of a listener: runs the handshakes, judges the clients' certificates, and logs refusals. */
import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import type { TLSSocket, TLSSocketOptions } from "node:tls";
import { endText, plainAddress } from "./addresses.ts";
import { HandshakeLine } from "./handshake-line.ts";
import { type CertificateNames, clientProblem, commonNameOf, namesOf } from "./host-names.ts";
import type { Lines } from "./lines.ts";
import type { Protocol, Secure } from "./listener.ts";
import { verifyError } from "./node-internals.ts";
import { carriedBy } from "./reset.ts";
import { ServerHandshake } from "./server-handshake.ts";
import { ALERT, type SendAlert } from "./tls-alert.ts";
import type { TlsIdentity } from "./tls-identity.ts";
import { NO_CERTIFICATE, verifyAlert, verifyText } from "./tls-text.ts";

/** Limit of a handshake (etcd: `tlsHandshakeTimeout`). */
const HANDSHAKE_MS = 10_000;

export interface TlsServerOptions {
  readonly identity: TlsIdentity;
  /** Names the listener in the log. Only listeners for clients negotiate a protocol (ALPN). */
  readonly endpoint: "client" | "peer";
  /** Refuses a certificate whose names and addresses do not include the client's address. */
  readonly checksAddresses: boolean;
  readonly lines: Lines;
  /** Shortens the limit of a handshake. */
  readonly timeoutMs?: number;
}

/** What the handshake has shown about a client. */
export interface TlsClient {
  /**
   * The common name of the verified certificate, or "" if it has none. Undefined without the
   * setting `clientCertAuth`, since certificates do not name users then.
   */
  readonly commonName: string | undefined;
}

interface Refusal {
  /** In Go's words. "EOF" means that the client has left without a word, as port scanners do. */
  readonly reason: string;
  /** The names in the certificate, if an authority vouches for them. */
  readonly names?: CertificateNames;
}

const clients = new WeakMap<Socket, TlsClient>();

/** The client of a connection that a listener has admitted; undefined without TLS. */
export function tlsClientOf(socket: Socket): TlsClient | undefined {
  return clients.get(socket);
}

/** Makes the function `secure` of a `Listener`. Listeners that share it share a line of handshakes. */
export function tlsServer(options: TlsServerOptions): Secure {
  const { identity, endpoint, lines } = options;
  const line = new HandshakeLine();
  const timeoutMs = Math.min(options.timeoutMs ?? HANDSHAKE_MS, HANDSHAKE_MS);
  const alpn = endpoint === "client" ? { ALPNProtocols: ["h2", "http/1.1"] } : {};
  const socketOptions = (): TLSSocketOptions => ({ ...identity.server(), ...alpn });
  return (raw, head, admit) => {
    const { remoteAddress, remotePort } = raw;
    const refuse = ({ reason, names }: Refusal, socket: TLSSocket | undefined): void => {
      socket?.destroy();
      lines[reason === "EOF" ? "debug" : "warn"](`rejected connection on ${endpoint} endpoint`, {
        "remote-addr": endText(remoteAddress, remotePort),
        "server-name": socket?.servername || "",
        ...(names && { "ip-addresses": names.addresses, "dns-names": names.dns }),
        error: reason,
      });
    };
    const onSecure = async (socket: TLSSocket, endWithAlert: SendAlert): Promise<void> => {
      const verdict = await judge(
        socket,
        endWithAlert,
        plainAddress(remoteAddress ?? ""),
        options,
      ).catch((error: Error): Refusal => ({ reason: error.message }));
      if ("reason" in verdict) return refuse(verdict, socket);
      carriedBy(socket, raw);
      clients.set(socket, verdict);
      admit(socket, (socket.alpnProtocol || "unknown") as Protocol);
    };
    new ServerHandshake(raw, {
      line,
      timeoutMs,
      socketOptions,
      onSecure: (socket, endWithAlert) => void onSecure(socket, endWithAlert),
      onFailed: (reason, socket) => refuse({ reason }, socket),
    }).start(head);
  };
}

/**
 * Decides on the client at `address`, whose handshake is complete. A client at a wrong address gets
 * no alert, as with etcd: that check waits for DNS.
 */
async function judge(
  socket: TLSSocket,
  endWithAlert: SendAlert,
  address: string,
  { identity, checksAddresses }: TlsServerOptions,
): Promise<TlsClient | Refusal> {
  if (!identity.demandsCertificates) return { commonName: undefined };
  const distrust = verifyError(socket);
  if (distrust !== undefined) {
    const { code = "" } = distrust;
    endWithAlert(verifyAlert(code));
    return { reason: verifyText(code) };
  }
  const chain = socket.getPeerX509Certificate();
  if (chain === undefined) return { reason: NO_CERTIFICATE };
  const certificate = chain.toLegacyObject();
  let problem = identity.objection(certificate, serialsOf(chain));
  if (problem !== undefined) endWithAlert(ALERT.badCertificate);
  else if (checksAddresses) problem = await clientProblem(address, certificate);
  if (problem !== undefined) return { reason: problem.message, names: namesOf(certificate) };
  return { commonName: identity.settings.clientCertAuth ? commonNameOf(certificate) : undefined };
}

/** The serial numbers of all certificates that the client has sent. */
function* serialsOf(first: X509Certificate): Iterable<string> {
  let certificate: X509Certificate | undefined = first;
  while (certificate !== undefined) {
    yield certificate.serialNumber;
    certificate = certificate.issuerCertificate;
  }
}
