import { textToBytes } from "../../../common/base/index.ts";
import { type Family, type LoopMeter, metricsPage } from "../../../common/observe/index.ts";
import type { MethodStats } from "../../../wire/grpc/index.ts";
import type { TlsIdentity } from "../../../wire/tls/index.ts";
import type { WatchHub } from "../../../storage/mvcc/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import type { Member } from "../../../consensus/member/index.ts";
import type { PeerMetrics } from "../../../consensus/peer/index.ts";
import type { ClientRequests, PolicySet } from "../../api/index.ts";
import type { Situation } from "../../members-file/index.ts";
import type { Config } from "../../config/index.ts";
import type { MemoryGauge } from "../../process/index.ts";
import type { GrpcServer, Page, RequestHead } from "../../grpc-and-json/index.ts";
import { DISK_ROWS } from "./etcd-disk.ts";
import { toFamily } from "./row.ts";
import { SERVER_ROWS } from "./etcd-server.ts";
import { STORE_ROWS } from "./etcd-store.ts";
import { peerFamilies } from "./peers.ts";
import { grpcFamilies } from "./grpc.ts";
import { zeroFamilies } from "./always-zero.ts";
import { policyFamilies } from "./policies.ts";
import { quordFamilies } from "./quord.ts";
import { type Process, processFamilies, readProcess } from "./process.ts";
import { runtimeFamilies } from "./runtime.ts";
import { shareFamily } from "./shares.ts";
import type { Health } from "../health.ts";
import type { Probes } from "../probes.ts";
import { Coalesced } from "../coalesced.ts";

/** The parts of the server whose numbers the metrics show. */
export interface Sources {
  readonly member: Member;
  readonly network: PeerMetrics;
  readonly grpc: GrpcServer;
  readonly hub: WatchHub;
  readonly requests: ClientRequests;
  readonly audit: { readonly dropped: number; readonly droppedAtMs?: number };
  readonly policies: PolicySet;
  /** By resource. */
  readonly shareRefusals: Readonly<Record<string, number>>;
  readonly loop: LoopMeter;
  readonly memory: MemoryGauge;
  readonly stats: ReadonlyMap<string, MethodStats>;
  readonly probes: Probes;
  readonly health: Health;
  readonly config: Config;
  /** The files of TLS that the member has read at its start. */
  readonly identities?: readonly TlsIdentity[] | undefined;
  /** Set with a members file. */
  readonly situation?: (() => Situation) | undefined;
}

/** One reading of all metrics. */
interface Text {
  readonly parts: readonly Uint8Array[];
  /** Compressed at the first request that accepts it. */
  gzipped: Promise<readonly Uint8Array[]> | undefined;
}

const TYPE = "text/plain; version=0.0.4; charset=utf-8; escaping=underscores";

/** The page `/metrics`: etcd's metrics under their names, and quord's own. */
export class Metrics {
  readonly #families: readonly Family[];
  readonly #member: Member;
  readonly #identities: readonly TlsIdentity[];
  readonly #text = new Coalesced(() => this.#makeText());
  #process: Process | undefined;
  #inFlight = 0;
  #served = 0;

  constructor(sources: Sources) {
    this.#member = sources.member;
    this.#identities = sources.identities ?? [];
    const families = [
      ...[...DISK_ROWS, ...STORE_ROWS, ...SERVER_ROWS].map((row) => toFamily(row, sources)),
      ...grpcFamilies(sources),
      ...quordFamilies(sources),
      ...policyFamilies(sources.policies),
      shareFamily(sources.shareRefusals),
      ...peerFamilies({
        metrics: sources.network,
        localId: idToHex(sources.member.ids.memberId),
      }),
      ...zeroFamilies(),
      ...processFamilies(() => this.#process!),
      ...runtimeFamilies(sources, () => this.#process!),
      ...this.#pageFamilies(),
    ];
    this.#families = families.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async page(head: RequestHead): Promise<Page> {
    this.#inFlight++;
    try {
      const text = await this.#text.ask();
      const fields = { "Content-Type": TYPE };
      if (!accepts(head.field("accept-encoding"), "gzip")) {
        return { status: 200, fields, body: text.parts.values() };
      }
      text.gzipped ??= gzipped(text.parts);
      const body = (await text.gzipped).values();
      return { status: 200, fields: { ...fields, "Content-Encoding": "gzip" }, body };
    } finally {
      this.#inFlight--;
      this.#served++;
    }
  }

  async #makeText(): Promise<Text> {
    // Otherwise only a new connection would make the member notice a renewed certificate.
    await Promise.all(this.#identities.map((identity) => identity.refresh()));
    this.#process = await readProcess();
    const parts: Uint8Array[] = [];
    for (const part of metricsPage(this.#families)) {
      parts.push(textToBytes(part));
      await this.#member.slicer.giveWay(undefined);
    }
    return { parts, gzipped: undefined };
  }

  #pageFamilies(): Family[] {
    const codes = () => [
      [{ code: "200" }, this.#served] as const,
      [{ code: "500" }, 0] as const,
      [{ code: "503" }, 0] as const,
    ];
    return [
      {
        name: "promhttp_metric_handler_requests_in_flight",
        type: "gauge",
        help: "Current number of scrapes being served.",
        samples: () => [[{}, this.#inFlight]],
      },
      {
        name: "promhttp_metric_handler_requests_total",
        type: "counter",
        help: "Total number of scrapes by HTTP status code.",
        samples: codes,
      },
    ];
  }
}

function accepts(field: string | undefined, encoding: string): boolean {
  return (field ?? "").split(",").some((part) => {
    const [name = "", weight = ""] = part.split(";");
    return name.trim() === encoding && !/q\s*=\s*0(\.0*)?\s*$/.test(weight);
  });
}

/** Compresses in another thread. */
async function gzipped(parts: Iterable<Uint8Array>): Promise<readonly Uint8Array[]> {
  const { createGzip } = process.getBuiltinModule("node:zlib");
  const { Readable } = process.getBuiltinModule("node:stream");
  const chunks: Uint8Array[] = [];
  for await (const chunk of Readable.from(parts).pipe(createGzip())) chunks.push(chunk);
  return chunks;
}
