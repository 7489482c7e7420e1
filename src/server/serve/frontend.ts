import { LoopMeter } from "../../common/observe/index.ts";
import { type CallHandler, MethodStats } from "../../wire/grpc/index.ts";
import type { TlsIdentity } from "../../wire/tls/index.ts";
import type { Member } from "../../consensus/member/index.ts";
import { METHODS } from "../api/index.ts";
import { type Config, GRPC_OVERHEAD_BYTES } from "../config/index.ts";
import type { Sources } from "../monitoring/index.ts";
import { callType, GrpcServer, Intake } from "../grpc-and-json/index.ts";
import { ClientPorts, type PortsOptions } from "./client-ports.ts";
import { HttpCalls } from "./http-calls.ts";
import { clientTurnBudget, withOvertime } from "./turn-budget.ts";
import type { KvServer } from "./kv-server.ts";
import { newWebs } from "./web.ts";

export interface FrontendOptions
  extends Pick<PortsOptions, "openPorts" | "tls" | "logger" | "onError">,
    Pick<Sources, "config" | "memory" | "network" | "situation"> {
  readonly peerIdentity?: TlsIdentity;
  readonly onCall: CallHandler;
  /** Takes the place of `onCall` for calls that arrive as gRPC. */
  readonly onGrpcCall?: CallHandler;
}

/** The parts between the clients and a server. The caller starts and stops them. */
export interface Frontend {
  readonly grpc: GrpcServer;
  readonly ports: ClientPorts;
  readonly httpCalls: HttpCalls;
  readonly loop: LoopMeter;
}

/** Puts gRPC, the JSON gateway and the pages in front of a server. */
export function newFrontend({ member, api }: KvServer, options: FrontendOptions): Frontend {
  const {
    config,
    memory,
    network,
    situation,
    logger,
    onCall,
    onGrpcCall = onCall,
    onError,
  } = options;
  const stats = methodStats(config);
  const grpc = new GrpcServer({
    ...grpcOptions(config, member),
    stats,
    onCall: onGrpcCall,
    isMemoryScarce: () => memory.hasReached("scarce"),
    spareBytes: () => (memory.hasReached("short") ? 0 : memory.budget.mainBytes),
    pauseMsOf: (address) => api.pauseMsOf(address),
    onError,
  });
  const loop = new LoopMeter();
  const { hub, requests, policies, shareRefusals, audit } = api;
  const identities = [options.peerIdentity, options.tls.identity].filter(
    (one) => one !== undefined,
  );
  const parts = { member, network, grpc, hub, stats, requests, policies, shareRefusals, audit };
  const sources = { ...parts, config, loop, memory, situation, identities };
  const httpCalls = new HttpCalls();
  const webs = newWebs({ sources, onCall: httpCalls.around(onCall), logger, onError });
  const ports = new ClientPorts({
    ...options,
    grpc,
    connections: api.connections,
    web: webs.client,
    metricsWeb: webs.metrics,
  });
  return { grpc, ports, httpCalls, loop };
}

function grpcOptions(config: Config, member: Member) {
  const { requestBytesMax, concurrentStreamsMax, keepAlive } = config;
  return {
    intake: new Intake(withOvertime(clientTurnBudget(member), member)),
    methods: new Set(METHODS.keys()),
    messageBytesMax: requestBytesMax + GRPC_OVERHEAD_BYTES,
    streamsMax: concurrentStreamsMax,
    keepalive: { ...keepAlive, withoutStreams: true },
    pingPolicy: { intervalMsMin: keepAlive.minMs, withoutStreams: false },
  };
}

/** Counters for the calls of each method; `--metrics=extensive` adds their times. */
function methodStats({ metrics }: Config): Map<string, MethodStats> {
  const clock = metrics === "extensive" ? () => performance.now() : undefined;
  return new Map(
    [...METHODS.keys()].map((path) => [path, new MethodStats(path, callType(path), clock)]),
  );
}
