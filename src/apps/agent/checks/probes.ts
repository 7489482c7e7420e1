/** The four ways to try a service. Each run has a connection or a process of its own. */
import type { IncomingMessage } from "node:http";
import type { Socket } from "node:net";
import { networkErrorText } from "../../../common/base/index.ts";
import { after } from "../../../common/timers/index.ts";
import { api, decodeMessage, encodeMessage } from "../../../wire/proto/index.ts";
import { dial, type HostPort, joinHostPort, parseTcpAddress } from "../../../wire/sockets/index.ts";
import { clientSide, followTlsFiles, handshake, tlsText } from "../../../wire/tls/index.ts";
import { describeError, dial as dialGrpc, health } from "../../../client/core/index.ts";
import { runCommand } from "../../shared/index.ts";
import { followTls, type TlsSettings } from "../tls.ts";
import type { Probe } from "./check.ts";

/** What a check tries. */
export type Target =
  | { readonly kind: "tcp"; readonly place: HostPort }
  | {
      readonly kind: "http";
      readonly url: string;
      readonly headers: Readonly<Record<string, string>>;
      /** Defined for `https`. */
      readonly tls: TlsSettings | undefined;
    }
  | {
      readonly kind: "grpc";
      readonly place: HostPort;
      /** Empty asks for the server as a whole. */
      readonly service: string;
      readonly tls: TlsSettings | undefined;
    }
  | { readonly kind: "command"; readonly command: readonly string[]; readonly cwd: string };

type TargetOf<Kind> = Extract<Target, { kind: Kind }>;

/** The check ends a run by its signal. */
const NO_TIMEOUT = { timeoutMs: Infinity };
/** A reason has this much of a command's output. */
const OUTPUT_CHARS_MAX = 200;
const BODY_MS_MAX = 100;
const GRPC_MESSAGE_BYTES_MAX = 4096;

/** Throws if a file of TLS cannot be used. */
export function probeOf(target: Target): Probe {
  switch (target.kind) {
    case "tcp":
      return async (signal) => void (await connect(target.place, signal)).destroy();
    case "http":
      return httpProbe(target);
    case "grpc":
      return grpcProbe(target);
    case "command":
      return commandProbe(target);
  }
}

function connect(place: HostPort, signal: AbortSignal): Promise<Socket> {
  return dial(place, { ...NO_TIMEOUT, signal }).catch(inPlainWords);
}

function inPlainWords(error: Error): never {
  throw new Error(tlsText(error) ?? networkErrorText(error));
}

/** Passes on a status of 2xx. Follows no redirect, and ignores the body. */
function httpProbe({ url, headers, tls }: TargetOf<"http">): Probe {
  const { host: authority, origin, pathname, search } = new URL(url);
  const place = parseTcpAddress(origin);
  const side =
    tls && followTlsFiles(tls, (texts) => clientSide({ ...texts, unverified: tls.unverified }));
  const host = tls?.serverName ?? place.host;
  const request = {
    path: pathname + search,
    headers: { Host: authority, "User-Agent": "quord-agent", ...headers },
  };
  const ask = async (raw: Socket, signal: AbortSignal): Promise<IncomingMessage> => {
    const socket = side
      ? await handshake(raw, await side.fresh(), { ...NO_TIMEOUT, host, signal })
      : raw;
    const options = { ...request, signal, createConnection: () => socket };
    return new Promise((resolve, reject) => {
      process
        .getBuiltinModule("node:http")
        .get(options, resolve)
        .on("error", reject)
        .on("close", () => reject(new Error("EOF")));
    });
  };
  return async (signal) => {
    const raw = await connect(place, signal);
    try {
      const response = await ask(raw, signal).catch(inPlainWords);
      await drain(response);
      const { statusCode: status = 0 } = response;
      // The query is left out, because it may hold a token.
      if (status < 200 || status > 299) throw new Error(`GET ${pathname}: status ${status}`);
    } finally {
      raw.destroy();
    }
  };
}

/** A service that is cut off in the middle of its answer would log an error at each run. */
async function drain(response: IncomingMessage): Promise<void> {
  const timer = after(BODY_MS_MAX, () => response.destroy());
  await new Promise((resolve) => response.resume().once("close", resolve));
  timer.stop();
}

/** Passes on SERVING. See https://github.com/grpc/grpc/blob/master/doc/health-checking.md. */
function grpcProbe({ place, service, tls }: TargetOf<"grpc">): Probe {
  const followed = tls && followTls(tls);
  const request = encodeMessage(health.request, { service });
  const ask = async (signal: AbortSignal): Promise<number> => {
    const connection = await dialGrpc(joinHostPort(place.host, place.port), {
      ...NO_TIMEOUT,
      signal,
      tls: await followed?.fresh(),
      keepAliveMs: 0,
      keepAliveTimeoutMs: 0,
      sendBytesMax: GRPC_MESSAGE_BYTES_MAX,
      receiveBytesMax: GRPC_MESSAGE_BYTES_MAX,
    });
    try {
      const answer = await connection.unary(health.path, request, { metadata: {}, signal });
      return decodeMessage(health.response, answer).status;
    } finally {
      connection.close();
    }
  };
  return async (signal) => {
    const status = await ask(signal).catch((error: unknown) => {
      throw new Error(describeError(error));
    });
    if (status === api.SERVING_STATUS.SERVING) return;
    const name = Object.entries(api.SERVING_STATUS).find(([, value]) => value === status)?.[0];
    throw new Error(`grpc.health.v1: ${name ?? status}`);
  };
}

/** Passes on the exit status 0. */
function commandProbe({ command, cwd }: TargetOf<"command">): Probe {
  return async (signal) => {
    const { failure, output } = await runCommand(command, { ...NO_TIMEOUT, signal, cwd });
    if (failure === undefined) return;
    const beginning = output.replace(/\s+/g, " ").slice(0, OUTPUT_CHARS_MAX).toWellFormed();
    throw new Error(beginning === "" ? failure : `${failure}: ${beginning}`);
  };
}
