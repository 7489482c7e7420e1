/** Ports, connections, and TLS with a member's certificates. */
export {
  type Address,
  endText,
  joinHostPort,
  parseAddress,
  parseTcpAddress,
  placeOf,
  plainAddress,
  shortAddress,
} from "./addresses.ts";
export { crypto } from "../x509/index.ts";
export { dial, type DialOptions, type Place } from "./dial.ts";
export { type ClientSide, clientSide, handshake } from "./handshake.ts";
export { type Proxy, proxyFor } from "./proxy.ts";
export { keepAlive } from "./keep-alive.ts";
export { ipv4First, type LookUp, systemLookUp } from "./look-up.ts";
export { DeadlineWatch } from "./deadline-watch.ts";
export { type OutputSource, writeOutput } from "./write-output.ts";
export { resetConnection } from "./reset.ts";
export {
  Listener,
  type ListenerOptions,
  type Protocol,
  type Secure,
  type Takeover,
} from "./listener.ts";
export { toNodeServer } from "./node-server.ts";
export { setReading } from "./node-internals.ts";
export { destroyAfter } from "./linger.ts";
export { dialInProcess, listenInProcess } from "./in-process.ts";
export { type Acceptor, Port } from "./port.ts";
export { whyUrlsDiffer } from "./same-urls.ts";
export { tlsText } from "./tls-text.ts";
export { cleanPath, escapeHtml, redirection } from "./go-mux.ts";
export { Reloaded } from "./reloaded.ts";
export {
  followTlsFiles,
  readFile,
  readPem,
  readTlsFiles,
  tlsFilesProblem,
  type TlsTexts,
} from "./tls-files.ts";
export { TlsIdentity, type TlsSettings } from "./tls-identity.ts";
export { type TlsClient, tlsClientOf, tlsServer } from "./tls-server.ts";
