import type { Logger } from "../../../common/observe/index.ts";
import type { MethodStats, PlainCall } from "../../../wire/grpc/index.ts";
import { Listener, type Port, type Secure } from "../../../wire/sockets/index.ts";
import { tlsClientOf } from "../../../wire/tls/index.ts";
import { keepAlive } from "../../../server/config/index.ts";
import { clientTurnBudget } from "../../../server/serve/index.ts";
import {
  DRAIN_MS,
  GrpcServer,
  Http1Server,
  Http2Exchange,
  Intake,
  type Pages,
  Web,
} from "../../../server/grpc-and-json/index.ts";
import type { GrpcProxy } from "../grpc-proxy.ts";
import type { ProxyFlags } from "./flags.ts";

/** grpc-go's limit for requests, which etcd's proxy keeps. */
const MESSAGE_BYTES = 4 * 1024 * 1024;

interface PortOptions {
  readonly pages: Pages;
  readonly secure: Secure | undefined;
  /** The port serves no gRPC. */
  readonly isPlainOnly: boolean;
}

/** Serves gRPC and pages on the ports of a grpc-proxy. */
export class ProxyPorts {
  readonly #grpc: GrpcServer;
  readonly #listeners: Listener[] = [];
  readonly #http1: Http1Server[] = [];
  readonly #onError: (error: unknown) => void;

  constructor(
    flags: ProxyFlags,
    parts: {
      proxy: Pick<GrpcProxy, "serve" | "forwardedCalls">;
      stats: ReadonlyMap<string, MethodStats>;
      logger: Logger;
    },
  ) {
    const { proxy, stats, logger } = parts;
    const pings = keepAlive((name) => flags[name]);
    this.#onError = (error) => logger.error("serving a client failed", { error });
    this.#grpc = new GrpcServer({
      intake: new Intake(
        clientTurnBudget({
          get pendingProposals() {
            return proxy.forwardedCalls;
          },
        }),
      ),
      methods: new Set(stats.keys()),
      stats,
      onCall: proxy.serve,
      messageBytesMax: Math.max(MESSAGE_BYTES, flags["max-send-bytes"]),
      streamsMax: flags["max-concurrent-streams"] || 2 ** 32 - 1,
      keepalive: { ...pings, withoutStreams: true },
      pingPolicy: { intervalMsMin: pings.minMs, withoutStreams: false },
      onError: this.#onError,
    });
  }

  serve(port: Port, { pages, secure, isPlainOnly }: PortOptions): void {
    const onError = this.#onError;
    const web = new Web({ pages, onError });
    const http1 = new Http1Server({ web, intake: this.#grpc.intake, onError });
    const listener = new Listener({
      secure,
      onHttp1: (socket, head, ready) => http1.accept(socket, head, ready),
      onHttp2: (socket, head, ready) => {
        const onPlain = (call: PlainCall): void =>
          web.serve(new Http2Exchange(call, tlsClientOf(socket)));
        this.#grpc.accept(socket, head, ready, { onPlain, isPlainOnly });
      },
    });
    listener.serve(port);
    this.#listeners.push(listener);
    this.#http1.push(http1);
  }

  /** Accepts no more connections, lets open calls finish for a moment, and closes the rest. */
  async drain(): Promise<void> {
    for (const listener of this.#listeners) listener.stop();
    await Promise.all([this.#grpc, ...this.#http1].map((server) => server.drain(DRAIN_MS)));
    for (const listener of this.#listeners) listener.close();
  }
}
