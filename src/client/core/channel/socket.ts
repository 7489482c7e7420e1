import { isIP, type Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { errnoWord, networkErrorText } from "../../../common/base/index.ts";
import {
  dial,
  dialInProcess,
  dialThrough,
  endText,
  type HostPort,
  type Proxy,
  proxyFor,
} from "../../../wire/sockets/index.ts";
import { clientSide, type ClientSide, handshake, tlsText } from "../../../wire/tls/index.ts";
import type { Address } from "./endpoint.ts";
import { type ClientTls, type ConnectionInfo, USER_AGENT } from "../calls/connection.ts";

/** Accepts more than `splitHostPort`: an endpoint may have an IPv6 address without brackets. */
const HOST_AND_PORT = /^\[?([^\]]*?)\]?:(\d+)$/;

interface SocketOptions {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
  /** If set, this address is dialed, and the host name is not looked up. */
  readonly ip?: string | undefined;
  /** The protocol that TLS negotiates; HTTP/2 by default. */
  readonly protocol?: "http/1.1";
}

/** Connects to a server. Rejects with an error whose message is the reason in grpc-go's words. */
export async function openSocket(
  address: Address,
  tls: ClientTls | undefined,
  limits: SocketOptions,
): Promise<Socket> {
  const until = performance.now() + limits.timeoutMs;
  const raw = await connect(address, limits);
  if (tls === undefined) return raw;
  return secured(raw, address, tls, { ...limits, timeoutMs: until - performance.now() });
}

/**
 * The host name of an endpoint, if that name may stand for several servers. Undefined for a socket,
 * an IP address and `localhost`, and for an endpoint that is reached through an HTTP proxy, which
 * looks names up itself.
 */
export function nameToLookUp({ socket, target }: Address): string | undefined {
  if (socket || !HOST_AND_PORT.test(target)) return undefined;
  const place = hostAndPort(target);
  const isOneMachine = isIP(place.host) !== 0 || /^(localhost\.?)?$/i.test(place.host);
  return isOneMachine || proxyOf(place) !== undefined ? undefined : place.host;
}

/** Whether a connection has failed because of TLS settings, so that retrying will not help. */
export const isTlsRefusal = (reason: string): boolean => /\b(tls|x509|credentials): /.test(reason);

/** As in grpc-go, the proxy for HTTPS is used whether or not the connection has TLS. */
function proxyOf(place: HostPort): Proxy | undefined {
  return proxyFor({ scheme: "https", ...place }, process.env);
}

async function connect(address: Address, limits: SocketOptions): Promise<Socket> {
  try {
    const { target, socket } = address;
    if (address.isInProcess) return dialInProcess(target);
    if (socket) return await dial({ path: target }, limits);
    const place = hostAndPort(target);
    const proxy = proxyOf(place);
    if (proxy === undefined) return await dial({ ...place, host: limits.ip ?? place.host }, limits);
    return await dialThrough(proxy, { target, userAgent: USER_AGENT, ...limits });
  } catch (error) {
    const why = networkErrorText(error as Error);
    throw new Error(`transport: Error while dialing: ${why}`, { cause: error });
  }
}

async function secured(
  raw: Socket,
  address: Address,
  tls: ClientTls,
  limits: SocketOptions,
): Promise<Socket> {
  const { protocol = "h2" } = limits;
  const host = tls.serverName ?? hostOf(address);
  let socket: TLSSocket;
  try {
    socket = await handshake(raw, sideOf(tls), { ...limits, host, protocol });
  } catch (error) {
    raw.destroy();
    throw handshakeError(error as Error, tls.authorities?.length === 0 ? NO_AUTHORITY : "");
  }
  if (protocol !== "h2" || socket.alpnProtocol === "h2") return socket;
  socket.destroy();
  throw handshakeError(new Error("credentials: cannot check peer: missing selected ALPN property"));
}

/** Added to the reason of a failure. A file in DER is the usual cause. */
const NO_AUTHORITY = " (the file of trusted authorities holds no certificate in PEM)";

function handshakeError(error: NodeJS.ErrnoException, hint = ""): Error {
  const why = (tlsText(error) ?? error.message) + hint;
  return new Error(`transport: authentication handshake failed: ${why}`);
}

/** The name of a socket may end in a port, as in `unixs://localhost:2379`. */
function hostOf({ socket, serverName, target }: Address): string {
  return socket ? serverName.replace(/:[^:]*$/, "") : hostAndPort(target).host;
}

const sides = new WeakMap<ClientTls, ClientSide>();

/** Parses the PEM texts only once, for all connections with these settings. */
function sideOf(tls: ClientTls): ClientSide {
  const side = sides.get(tls) ?? clientSide(tls);
  sides.set(tls, side);
  return side;
}

/** Throws, with Go's error message, if the port is missing. */
function hostAndPort(target: string): HostPort {
  const match = HOST_AND_PORT.exec(target);
  if (match === null) throw new Error(`dial tcp: address ${target}: missing port in address`);
  return { host: match[1]!, port: Number(match[2]) };
}

/** The text of an error from reading, in Go's words. */
export function readError(error: NodeJS.ErrnoException, peer: ConnectionInfo): string {
  const text = errnoWord(error.code);
  return text === undefined
    ? (tlsText(error) ?? error.message)
    : `read tcp ${peer.local}->${peer.remote}: read: ${text}`;
}

/** The two ends of a connected socket. */
export function peerOf(socket: Socket, secure: boolean): ConnectionInfo {
  return {
    remote: endText(socket.remoteAddress, socket.remotePort),
    local: endText(socket.localAddress, socket.localPort),
    secure,
  };
}
