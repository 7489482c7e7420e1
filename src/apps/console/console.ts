import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { Http1Server, Intake } from "../../server/grpc-and-json/index.ts";
import { clientTurns } from "../../server/serve/index.ts";
import { type HostPort, joinHostPort, Listener, type Secure } from "../../wire/sockets/index.ts";
import { TlsIdentity, tlsServer } from "../../wire/tls/index.ts";
import { TLS_DEFAULTS } from "../shared/index.ts";
import type { Connection } from "./access/connection.ts";
import { LinkDoor } from "./access/link-door.ts";
import { TeamDoor } from "./access/team-door.ts";
import { isLoopbackName } from "./guard.ts";
import type { ReadPageFile } from "./page.ts";
import { ConsoleSite } from "./site.ts";

const CONNECTIONS_MAX = 2048;

export interface ConsoleOptions {
  readonly connection: Connection;
  /** The port 0 is any free one. */
  readonly listen: HostPort;
  /** Paths of the console's own certificate and key. With them, it serves a team. */
  readonly team?: { readonly certFile: string; readonly keyFile: string } | undefined;
  readonly isReadOnly: boolean;
  readonly readPageFile: ReadPageFile;
  /** Gets a line for the operator. */
  readonly log: (line: string) => void;
}

export interface RunningConsole {
  /** A link that signs one tab in. For a team it is the plain URL. */
  newLink(): string;
  close(): void;
}

/** Rejects with the reason if the console would not be safe, or its port is not available. */
export async function openConsole(options: ConsoleOptions): Promise<RunningConsole> {
  const { connection, listen, team, log } = options;
  if (team === undefined && !isLoopbackName(listen.host)) throw new Error("needs TLS");
  const onError = (error: unknown): void => log(`${(error as Error).stack ?? error}`);
  const door = team === undefined ? new LinkDoor(connection) : new TeamDoor(connection);
  const tls = team && secured(team, log);
  const scheme = tls === undefined ? "http" : "https";
  const hasName = tls?.hasName ?? isLoopbackName;
  const site = new ConsoleSite({ ...options, door, scheme, hasName, onBug: onError });
  const http1 = new Http1Server({
    web: { serve: (exchange) => site.serve(exchange), upgrade: () => undefined, serveSocket() {} },
    intake: new Intake(clientTurns({ pendingProposals: 0 })),
    onError,
  });
  const listener = new Listener({
    secure: tls?.secure,
    connectionsMax: CONNECTIONS_MAX,
    onHttp1: (socket, head, ready) => http1.accept(socket, head, ready),
    onHttp2: (socket) => socket.destroy(),
    onError,
  });
  await listener.listen({ kind: "tcp", secure: tls !== undefined, ...listen });
  const url = `${scheme}://${joinHostPort(listen.host, listener.port)}/`;
  return {
    newLink: () => (door instanceof LinkDoor ? `${url}#code=${door.newCode()}` : url),
    close: () => [listener, http1, door].forEach((part) => part.close()),
  };
}

function secured(
  files: NonNullable<ConsoleOptions["team"]>,
  log: (line: string) => void,
): { secure: Secure; hasName: (host: string) => boolean } {
  const lines = { info() {}, debug() {}, warn: log, error: log };
  const identity = new TlsIdentity({ ...TLS_DEFAULTS, ...files }, lines);
  const certificate = new X509Certificate(readFileSync(files.certFile));
  return {
    secure: tlsServer({
      identity,
      endpoint: "client",
      checksAddresses: false,
      isHttp1Only: true,
      lines,
    }),
    hasName: (host) => isIP(host) !== 0 || certificate.checkHost(host) !== undefined,
  };
}
