import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../../lib/until.ts";
import { httpsTo, type Send } from "./certificates.ts";
import { call, type Member } from "./cluster.ts";
import type { Service, Shell } from "./shell.ts";
import { KUBE_APISERVER } from "./tools.ts";

const CONFIG_MAPS = "/api/v1/namespaces/default/configmaps";
const STORED = {
  key: btoa("/registry/configmaps/default/"),
  range_end: btoa("/registry/configmaps/default0"),
};
const WRITERS = 2;
const PAUSE_MS = 100;

interface ConfigMap {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
}

interface WatchEvent {
  readonly type: string;
  readonly object: ConfigMap;
}

/** One request of a writer. Times are values of `performance.now()`. */
export interface Write {
  readonly writer: string;
  readonly calledAt: number;
  readonly endedAt: number;
  /** What kube-apiserver answered, unless it acknowledged the write. */
  readonly failure: string | undefined;
}

interface Options {
  /** Servers that share a cluster need different names, with which their objects begin. */
  readonly name?: string;
  /** Whether the server compacts the store; true by default. */
  readonly compacts?: boolean;
}

/** A kube-apiserver, with clients that create, update, delete and watch ConfigMaps. */
export class Kubernetes {
  /** In the order in which they ended. */
  readonly writes: Write[] = [];
  /** Each new object gets a value of this many bytes. */
  paddingBytes = 0;
  /** The last acknowledged revision of each object; undefined for a deleted object. */
  readonly #expected = new Map<string, string | undefined>();
  /** The type of event and the object of each acknowledged write. No two are the same. */
  readonly #expectedEvents: string[] = [];
  /** The events of one watch, which is never opened again. */
  readonly #events: WatchEvent[] = [];
  readonly #name: string;
  readonly #service: Service;
  readonly #send: Send;
  #writers: Promise<void>[] = [];
  #isStopped = false;

  constructor(shell: Shell, port: number, endpoints: readonly string[], options: Options = {}) {
    const { name = "kube-apiserver", compacts = true } = options;
    this.#name = name;
    // The interval is shorter than the default, so that both programs compact during the move.
    const FLAGS = `
      --etcd-servers=${endpoints.join()} --etcd-compaction-interval=${compacts ? 15 : 0}s
      --etcd-cafile=ca.pem --etcd-certfile=client.pem --etcd-keyfile=client-key.pem
      --bind-address=127.0.0.1 --advertise-address=127.0.0.1 --secure-port=${port}
      --endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/16
      --tls-cert-file=server.pem --tls-private-key-file=server-key.pem --client-ca-file=ca.pem
      --service-account-key-file=server.pem --service-account-signing-key-file=server-key.pem
      --service-account-issuer=https://localhost --authorization-mode=RBAC`;
    this.#service = shell.start(name, '"$KUBE_APISERVER" $FLAGS', {
      KUBE_APISERVER,
      FLAGS,
    });
    this.#send = httpsTo(port, shell);
  }

  get figures(): { acknowledged: number; failed: number; slowestMs: number } {
    const failed = this.writes.filter(({ failure }) => failure !== undefined).length;
    const slowestMs = Math.max(0, ...this.writes.map((write) => write.endedAt - write.calledAt));
    return { acknowledged: this.writes.length - failed, failed, slowestMs: Math.round(slowestMs) };
  }

  get log(): string {
    return this.#service.log();
  }

  async startClients(): Promise<void> {
    for (const path of ["/readyz", "/api/v1/namespaces/default"])
      await eventually(() => this.#send("GET", path).then(text));
    createInterface(await this.#send("GET", `${CONFIG_MAPS}?watch=true`))
      .on("line", (line) => this.#events.push(JSON.parse(line)))
      // A broken watch shows as missing events.
      .on("error", () => {});
    this.#writers = Array.from({ length: WRITERS }, (_, i) =>
      this.#keepWriting(`${this.#name}-w${i}`),
    );
  }

  /** Creates an object of about this size, which the clients neither change nor watch. */
  async store(bytes: number): Promise<void> {
    const object = { metadata: { generateName: "stored-" }, data: { padding: "x".repeat(bytes) } };
    await text(await this.#send("POST", "/api/v1/namespaces/kube-system/configmaps", object));
  }

  async assertWritesGoOn(): Promise<void> {
    const goal = this.figures.acknowledged + 50;
    await eventually(() => assert.ok(this.figures.acknowledged >= goal, "the writes have stopped"));
  }

  /** Writes go on, and each member and the watch have all that were acknowledged so far. */
  async assertNothingLost(
    members: readonly Pick<Member, "name" | "send">[],
    { inWatch = true } = {},
  ): Promise<void> {
    await this.assertWritesGoOn();
    const expected = [...this.#expected];
    for (const member of members) {
      type Range = { kvs: { key: string; mod_revision: string }[] };
      const { kvs } = await eventually(() => call<Range>(member, "kv/range", STORED));
      const stored = new Map(kvs.map((kv) => [atob(kv.key).split("/").at(-1), kv.mod_revision]));
      const lost = expected.filter(([name, revision]) => stored.get(name) !== revision);
      assert.deepEqual(lost, [], `writes that ${member.name} has lost`);
    }
    if (!inWatch) return;
    await eventually(() => {
      const watched = new Set(this.#events.map(({ object }) => object.metadata.resourceVersion));
      const missed = expected.filter(([, revision]) => revision && !watched.has(revision));
      assert.equal(missed.length, 0, "events that the watch has missed");
    });
  }

  /**
   * The watch also has each deletion and each overwritten revision, once and in order. It must have
   * begun without objects, because those come first and in any order.
   */
  async assertEveryEvent(): Promise<void> {
    const expected = [...this.#expectedEvents];
    await eventually(() => {
      const watched = new Set(
        this.#events.map(({ type, object }) => `${type} ${object.metadata.name}`),
      );
      assert.deepEqual(
        expected.filter((event) => !watched.has(event)),
        [],
      );
    });
    const revisions = this.#events.map(({ object }) => Number(object.metadata.resourceVersion));
    const isInOrder = revisions.every((revision, i) => i === 0 || revision > revisions[i - 1]!);
    assert.ok(isInOrder, "the watch has events twice, or out of order");
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#writers);
    await this.#service.stop("SIGKILL");
  }

  async #keepWriting(writer: string): Promise<void> {
    const write = this.#write.bind(this, writer);
    for (let i = 0; !this.#isStopped; i++) {
      const name = `${writer}-${i}`;
      const created = { metadata: { name }, data: { padding: "x".repeat(this.paddingBytes) } };
      try {
        let object: ConfigMap | undefined = await write("POST", "", created);
        this.#expectedEvents.push(`ADDED ${name}`);
        if (i % 3 === 1) {
          object = await write("PUT", `/${name}`, {
            ...object,
            data: { ...created.data, name },
          });
          this.#expectedEvents.push(`MODIFIED ${name}`);
        } else if (i % 3 === 2) {
          object = await write("DELETE", `/${name}`).then(() => undefined);
          this.#expectedEvents.push(`DELETED ${name}`);
        }
        this.#expected.set(name, object?.metadata.resourceVersion);
      } catch (error) {
        // 404 or 409 would mean that an acknowledged creation is lost. After other errors the state
        // is unknown.
        assert.doesNotMatch((error as Error).message, /^(PUT|DELETE) .*: 40[49] /);
      }
    }
  }

  async #write(writer: string, method: string, path: string, body?: object): Promise<ConfigMap> {
    await sleep(PAUSE_MS);
    const calledAt = performance.now();
    let failure: string | undefined;
    try {
      return (await json(await this.#send(method, CONFIG_MAPS + path, body))) as ConfigMap;
    } catch (error) {
      failure = (error as Error).message;
      throw error;
    } finally {
      this.writes.push({ writer, calledAt, endedAt: performance.now(), failure });
    }
  }
}
