/** Owners and consumers of the directory, on real members. */
import type { TestContext } from "node:test";
import { type Client, StatusError } from "../../../../src/client/core/index.ts";
import { Catalog, type Offer, Registrar } from "../../../../src/client/directory/index.ts";
import { type ClientOptions, connect } from "../../../../src/client/sdk/index.ts";
import { Space } from "../../../../src/client/sdk/space.ts";
import { startTestServer, type TestOptions } from "../../../../src/server/embedded/index.ts";
import { until } from "../../../lib/until.ts";

/** `close` closes everything that the fixture has made, the newest first. */
export class Fixture {
  /** The messages of all errors that owners and catalogs have reported. */
  readonly errors: string[] = [];
  /** The same without errors of outages, which any pause of the machine can cause. */
  readonly refusals: string[] = [];
  readonly client;
  readonly rpc: Client;
  readonly #closers: (() => unknown)[] = [];
  readonly #onError = (error: Error): void => {
    this.errors.push(error.message);
    if (!(error instanceof StatusError && error.isOutage)) this.refusals.push(error.message);
  };

  constructor(options: ClientOptions) {
    this.client = connect(options);
    this.rpc = Space.coreOf(this.client).rpc;
    this.#closers.push(() => this.client.close());
  }

  owner(offers: readonly Offer[], ttlSeconds = 60): Registrar {
    const registrar = new Registrar(this.rpc, { ttlSeconds, onError: this.#onError });
    this.#closers.push(() => registrar.close({ withdraw: false }));
    for (const offer of offers) registrar.set(offer);
    return registrar;
  }

  async catalog(cacheFile?: string): Promise<Catalog> {
    const catalog = new Catalog(this.rpc, { cacheFile, onError: this.#onError });
    this.#closers.push(() => catalog.close());
    await until(() => catalog.isReady);
    return catalog;
  }

  /** All keys of the directory. */
  async keys(): Promise<string[]> {
    return (await this.client.range({ prefix: "services" }).toArray()).map(({ key }) => key);
  }

  async revision(): Promise<number> {
    const range = this.client.range({ prefix: "nothing" });
    await range.toArray();
    return range.revision;
  }

  async close(): Promise<void> {
    for (const close of this.#closers.splice(0).toReversed()) await close();
  }
}

/** A member of its own for one test. */
export async function startFixture(
  t: TestContext,
  options?: TestOptions,
  more?: Partial<ClientOptions>,
) {
  const server = await startTestServer(options);
  const fixture = new Fixture({ endpoints: server.endpoints, ...more });
  t.after(() => fixture.close().then(() => server.close()));
  return { server, fixture };
}

/** Such as "a:1 passing, b:1 failing: refused". */
export function shown(catalog: Catalog, service: string): string {
  const instances = catalog.instances(service);
  return instances.map((i) => `${i.address} ${i.health}${i.reason && `: ${i.reason}`}`).join(", ");
}

export const offers = (count: number, service = "api"): Offer[] =>
  Array.from({ length: count }, (_, at) => ({ service, address: `host:${at + 1}` }));
