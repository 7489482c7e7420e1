/** The four kinds of probe. Each run has its own connection or process. */
import { api, encodeMessage } from "../../../wire/proto/index.ts";
import { dial, type HostPort, joinHostPort } from "../../../wire/sockets/index.ts";
import {
  decodeReply,
  describeError,
  dial as dialGrpc,
  health,
} from "../../../client/core/index.ts";
import { runCommand } from "../../shared/index.ts";
import { followTls, type TlsSettings } from "../tls.ts";
import type { Probe } from "./check.ts";
import { httpProbe, type HttpTarget, inPlainWords } from "./http-probe.ts";

/** What a check tries. */
export type Target =
  | { readonly kind: "tcp"; readonly place: HostPort }
  | HttpTarget
  | {
      readonly kind: "grpc";
      readonly place: HostPort;
      /** The gRPC service whose health is asked for. An empty name means the whole server. */
      readonly service: string;
      readonly tls: TlsSettings | undefined;
    }
  | { readonly kind: "command"; readonly command: readonly string[]; readonly cwd: string };

type TargetOf<Kind> = Extract<Target, { kind: Kind }>;

/** Probes need no timeout of their own, because `Check` ends a run through its signal. */
const NO_TIMEOUT = { timeoutMs: Infinity };
/** A failure's reason includes at most this much of a command's output. */
const OUTPUT_CHARS_MAX = 200;
const GRPC_MESSAGE_BYTES_MAX = 4096;

/** Throws if a file of TLS cannot be used. */
export function probeOf(target: Target): Probe {
  switch (target.kind) {
    case "tcp":
      return tcpProbe(target);
    case "http":
      return httpProbe(target);
    case "grpc":
      return grpcProbe(target);
    case "command":
      return commandProbe(target);
  }
}

function tcpProbe({ place }: TargetOf<"tcp">): Probe {
  return async (signal) => {
    const socket = await dial(place, { ...NO_TIMEOUT, signal }).catch(inPlainWords);
    socket.destroy();
  };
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
      return decodeReply(health, answer).status;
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
    const options = { ...NO_TIMEOUT, signal, cwd, closesOutput: true };
    const { failure, output } = await runCommand(command, options);
    if (failure === undefined) return;
    const beginning = output.replace(/\s+/g, " ").slice(0, OUTPUT_CHARS_MAX).toWellFormed();
    throw new Error(beginning === "" ? failure : `${failure}: ${beginning}`);
  };
}
