/** Three voters with mutual TLS that hold one settings file, and the servers in front of them. */
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import {
  Client,
  type ClientTls,
  Deadline,
  dial,
  kv,
  LONG_LIVED_CLIENT,
} from "../../src/client/core/index.ts";
import type { Kind } from "../../test/lib/binaries.ts";
import { Pki } from "../../test/lib/pki.ts";
import { startProxy } from "../../test/lib/proxy.ts";
import { eventually } from "../../test/lib/until.ts";
import { type Pod, startPods } from "../lib/pods.ts";

export const KEY = "shop/application.yaml";
const FILE_BYTES = 4_096;
const VOTERS = 3;
const CALL_MS = 30_000;

/** A process to which machines connect. `stop` is a `kill -9`. */
export type Server = Pick<Pod, "pid" | "url" | "stop">;

export class Store {
  readonly voters: readonly Pod[];
  readonly replicas: readonly Pod[];
  /** The settings of all clients. */
  readonly tls: ClientTls;
  /** A client of all voters. */
  readonly client: Client;
  readonly #kind: Kind;
  readonly #pki: Pki;
  readonly #servers: Server[];

  private constructor(kind: Kind, pki: Pki, members: readonly Pod[]) {
    [this.#kind, this.#pki, this.#servers] = [kind, pki, [...members]];
    [this.voters, this.replicas] = [members.slice(0, VOTERS), members.slice(VOTERS)];
    const [certificate, key, authorities] = ["client.crt", "client.key", "ca.crt"].map((file) =>
      pki.read(file).toString(),
    );
    this.tls = { certificate, key, authorities };
    this.client = this.#clientOf(this.voters);
  }

  /** Resolves when all members serve the first state of the file. */
  static async start(kind: Kind, replicas = 0): Promise<Store> {
    const pki = new Pki();
    // A proxy refuses a certificate with a common name.
    pki.issue("client", { subject: "/O=shop" });
    const members = await startPods(kind, { pki, replicas });
    const store = new Store(kind, pki, members);
    for (const member of members) {
      const client = store.#clientOf([member]);
      const read = { key: Buffer.from(KEY) };
      await eventually(() => client.call(kv.range, read, { deadline: Deadline.in(CALL_MS) }));
      client.close();
    }
    await store.change();
    return store;
  }

  /** The flags with which quordctl reaches the voters. */
  get ctlFlags(): string[] {
    return [`--endpoints=${this.voters.map(({ url }) => url)}`, ...this.#pki.clientFlags("client")];
  }

  /** The section `cluster.tls` of an agent's file. */
  get agentTls(): object {
    const [cacert, cert, key] = ["ca.crt", "client.crt", "client.key"].map((file) =>
      join(this.#pki.folder, file),
    );
    return { cacert, cert, key };
  }

  /** The voters that do not lead. The loss of one causes no election, whose time is random. */
  async followers(): Promise<Pod[]> {
    const leads = await Promise.all(this.voters.map((voter) => voter.isLeader()));
    return this.voters.filter((_, at) => !leads[at]);
  }

  /** Puts a new file, and resolves to its revision. */
  async change(): Promise<number> {
    const value = Buffer.from(`token: ${randomBytes(FILE_BYTES).toString("hex")}`);
    const put = { key: Buffer.from(KEY), value: value.subarray(0, FILE_BYTES) };
    const { header } = await this.client.call(kv.put, put, { deadline: Deadline.in(CALL_MS) });
    return header.revision;
  }

  /** Starts the grpc-proxy of the voters' program, with mutual TLS on both sides. */
  async startProxy(members: readonly Pod[]): Promise<Server> {
    const pki = this.#pki;
    const tls = pki.serverFlags("client").filter((flag) => flag !== "--client-cert-auth");
    const options = { kind: this.#kind, flags: [...tls, ...pki.clientFlags("client")] };
    const urls = members.map(({ url }) => url);
    const { pid, endpoint, kill } = await startProxy("grpc-proxy", urls, options);
    const proxy = { pid, url: `https://${endpoint}`, stop: async () => void (await kill()) };
    this.#servers.push(proxy);
    return proxy;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await Promise.all(this.#servers.map((server) => server.stop()));
  }

  #clientOf(members: readonly Pod[]): Client {
    const endpoints = members.map(({ url }) => url);
    return new Client({ ...LONG_LIVED_CLIENT, timeoutMs: CALL_MS, tls: this.tls, endpoints, dial });
  }
}
