/** A catalog that a test fills, and queries whose answers are read by an independent decoder. */
import assert from "node:assert/strict";
import dnsPacket, { type DecodedPacket, type OptAnswer, type RecordType } from "dns-packet";
import type { CatalogView, Instance } from "../../client/directory/index.ts";
import type { Transport } from "../../wire/dns/index.ts";
import type { FindAddresses } from "./named-host.ts";
import { Responder } from "./responder.ts";
import { DNS_DEFAULTS } from "./server.ts";
import { Zone, type ZoneOptions } from "./zone.ts";

type Given = string | (Partial<Instance> & Pick<Instance, "address">);

/** Unlike `Catalog`, it takes any text for an address. */
export class FixedCatalog implements CatalogView {
  isReady = true;
  isStale = false;
  revision = 7;
  readonly #services = new Map<string, readonly Instance[]>();
  readonly #subscribers = new Set<(services: ReadonlySet<string>) => void>();

  constructor(services: Readonly<Record<string, readonly Given[]>>) {
    for (const [name, instances] of Object.entries(services)) this.set(name, instances);
  }

  set(service: string, given: readonly Given[]): void {
    const usual = { service, tags: [], metadata: {}, health: "passing", reason: "" } as const;
    const whole = (one: Given) => ({
      ...usual,
      ...(typeof one === "string" ? { address: one } : one),
    });
    this.#services.set(service, given.map(whole));
    for (const onChange of this.#subscribers) onChange(new Set([service]));
  }

  names = () => this.#services.keys();
  instances = (service: string) => this.#services.get(service) ?? [];
  healthy = (service: string) => this.instances(service).filter((one) => one.health === "passing");
  subscribe: CatalogView["subscribe"] = (onChange) => {
    this.#subscribers.add(onChange);
    return () => void this.#subscribers.delete(onChange);
  };
}

/** Different addresses, with port 80. */
export function addresses(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `10.0.${i >> 8}.${i & 0xff}:80`);
}

export function responderOf(
  catalog: CatalogView,
  options: Partial<ZoneOptions> = {},
  find: FindAddresses = async () => [],
): Responder {
  return new Responder(new Zone({ ...DNS_DEFAULTS, ...options }, "127.0.0.1", catalog, find));
}

export interface Asking {
  readonly id?: number;
  /** The OPT record; none if this is not given. */
  readonly edns?: Partial<OptAnswer>;
  readonly transport?: Transport;
}

/** Encodes a question such as `SRV api.service.internal`. */
export function queryOf(question: string, { id = 1, edns }: Asking = {}): Buffer {
  const [type, name] = question.split(" ") as [RecordType, string];
  const additionals = edns && [{ type: "OPT", name: ".", ...edns } as OptAnswer];
  const flags = dnsPacket.RECURSION_DESIRED;
  return dnsPacket.encode({ id, flags, questions: [{ type, name }], additionals });
}

export interface Reply {
  readonly packet: DecodedPacket;
  readonly bytes: number;
  readonly code: string;
  readonly opt: OptAnswer | undefined;
  /** The data of each record as text, in the order of the message. */
  readonly answers: string[];
  /** Owner, type and data of each record, but OPT. */
  readonly authorities: string[];
  readonly additionals: string[];
}

/** Throws unless all bytes are one message. */
export function replyOf(response: ReturnType<Responder["respond"]>): Reply {
  assert.ok(response instanceof Uint8Array, "there is no response");
  const packet = dnsPacket.decode(Buffer.from(response));
  assert.equal(Reflect.get(dnsPacket.decode, "bytes"), response.length);
  const opt = packet.additionals!.find((record) => record.type === "OPT");
  const others = packet.additionals!.filter((record) => record !== opt);
  const whole = (record: dnsPacket.Answer) => `${record.name} ${record.type} ${dataOf(record)}`;
  return {
    packet,
    bytes: response.length,
    code: opt?.extendedRcode === 1 ? "BADVERS" : Reflect.get(packet, "rcode"),
    opt,
    answers: packet.answers!.map(dataOf),
    authorities: packet.authorities!.map(whole),
    additionals: others.map(whole),
  };
}

function dataOf(record: dnsPacket.Answer): string {
  const data: unknown = Reflect.get(record, "data");
  return typeof data === "string" ? data : Object.values(data as object).join(" ");
}

export function ask(responder: Responder, question: string, asking: Asking = {}): Reply {
  return replyOf(responder.respond(queryOf(question, asking), asking.transport ?? "udp"));
}

/** As `ask`, but waits for look-ups. For a name whose instances have host names. */
export async function askAndWait(responder: Responder, question: string): Promise<Reply> {
  return replyOf(await responder.respond(queryOf(question), "udp"));
}
