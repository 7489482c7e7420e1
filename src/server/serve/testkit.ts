import assert from "node:assert/strict";
import { concatBytes, textToBytes } from "../../common/base/index.ts";
import { Logger } from "../../common/observe/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  type Init,
  type Schema,
} from "../../wire/proto/index.ts";
import { nodeFileIo, prepareDataDir } from "../../storage/disk/index.ts";
import type { AuditPort } from "../api/index.ts";
import { FakeCall } from "../api/testkit.ts";
import { makeConfig } from "../config/config.ts";
import { parseFlags } from "../config/flags.ts";
import { type Host, machine } from "../process/host.ts";
import { ScriptedMemory } from "../process/memory-testkit.ts";
import { openCredentials } from "./credentials.ts";
import { KvServer } from "./kv-server.ts";

/** The machine of this process, without file locks: a test may open a directory twice. */
export const HOST: Host = { ...machine(), io: nodeFileIo, lock: async () => {} };
const QUIET = new Logger({ level: "fatal" });

/**
 * A server in the process of the test, called without a network. It is for tests of real files and
 * threads; all others use the scripted cluster.
 */
export class TestServer {
  readonly member: KvServer["member"];
  readonly api: KvServer["api"];
  readonly #server: KvServer;

  private constructor(server: KvServer) {
    this.#server = server;
    this.member = server.member;
    this.api = server.api;
  }

  static async start(dataDir: string, flags: readonly string[] = [], audit?: AuditPort) {
    const config = makeConfig(parseFlags([`--data-dir=${dataDir}`, ...flags], {}));
    const dir = await prepareDataDir({ dataDir, walDir: "", warn: () => {} });
    const onFatal = (error: unknown) => assert.fail(error as Error);
    const memory = new ScriptedMemory(config);
    const credentials = openCredentials(config, QUIET);
    const options = {
      config,
      logger: QUIET,
      memory: memory.gauge,
      credentials,
      flush: () => {},
      onFatal,
    };
    const server = await KvServer.open(dir, { ...options, ...(audit && { audit }) }, HOST);
    await server.start();
    return new TestServer(server);
  }

  /** Begins a call and sends its first message. */
  begin<Q>(path: string, [schema, request]: [Schema<Q>, Init<Q>]): FakeCall {
    const call = new FakeCall(path);
    this.#server.api.serve(call);
    call.onMessage(encodeMessage(schema, request), call);
    return call;
  }

  /** The reply, or the text of the refusal. */
  async call<Q, R>(
    path: string,
    request: [Schema<Q>, Init<Q>],
    reply: Schema<R>,
  ): Promise<R | string> {
    const call = this.begin(`/etcdserverpb.${path}`, request);
    const { code, message } = await call.over;
    return code === 0 ? decodeMessage(reply, concatBytes(call.sent)) : message;
  }

  async put(key: string, bytes = 1): Promise<string> {
    const value = new Uint8Array(bytes);
    const request = { key: textToBytes(key), value };
    return outcome(await this.call("KV/Put", [api.PutRequest, request], api.PutResponse));
  }

  stop(): Promise<void> {
    return this.#server.stop(async () => {});
  }
}

const outcome = (reply: unknown): string => (typeof reply === "string" ? reply : "done");
