import assert from "node:assert/strict";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { Cluster, KV } from "../../../test/lib/api.ts";
import { Client } from "../../../test/lib/grpc.ts";
import { freePortPair, freshDir, type Member, spawnMember } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";
import type { Situation } from "../members-file/index.ts";

const KEY = Buffer.from("key");

/** Processes that share one members file, and get no flag but their name and their directory. */
export class Fixture {
  readonly root = freshDir();
  /** Variables for the processes. */
  readonly env: Record<string, string> = { ETCD_LOG_LEVEL: "info" };
  /** The names whose lines have `https`. */
  secure = "";
  /** The words after the URLs, by name. */
  roles: Record<string, string> = {};
  readonly #ports = new Map<string, number>();
  readonly #running = new Map<string, Member>();

  static async of(t: TestContext, names: string): Promise<Fixture> {
    const fixture = await Fixture.make(names);
    t.after(() => fixture.kill(names));
    return fixture;
  }

  /** The caller must kill the processes. */
  static async make(names: string): Promise<Fixture> {
    const fixture = new Fixture();
    for (const name of names) fixture.#ports.set(name, await freePortPair());
    fixture.list(names);
    return fixture;
  }

  /** Each letter is a name. */
  list(names: string): void {
    const lines = [...names].map(
      (name) => `${name}=${this.peerUrl(name)} ${this.roles[name] ?? ""}\n`,
    );
    writeFileSync(join(this.root, "next"), lines.join(""));
    renameSync(join(this.root, "next"), join(this.root, "members"));
  }

  peerUrl(name: string): string {
    return `http${this.secure.includes(name) ? "s" : ""}://127.0.0.1:${this.#ports.get(name)! + 1}`;
  }

  async start(names: string, ...more: string[]): Promise<void> {
    for (const name of names) {
      const [dir, client] = [join(this.root, name), this.#ports.get(name)!];
      const file = `--members-file=${join(this.root, "members")}`;
      const flags = [`--name=${name}`, `--data-dir=${dir}`, file, ...more];
      const ports = { client, peer: client + 1 };
      const options = { dir, ports, flags, env: this.env, isBare: true };
      this.#running.set(name, await spawnMember("quord", options));
    }
  }

  /** Gives the members these client ports, and the peer ports above them. */
  move(names: string, ports: readonly number[]): void {
    for (const [at, name] of [...names].entries()) this.#ports.set(name, ports[at]!);
    this.list(names);
  }

  /** Resolves once each process has told systemd that it is ready. */
  notified(names: string): Promise<void> {
    return this.until(() => [...names].every((name) => this.hasNotified(name)));
  }

  hasNotified(name: string): boolean {
    return this.process(name).log().includes("notifying init daemon");
  }

  /** Resolves once the cluster has stored the URL of each line. */
  hasStoredUrls(): Promise<void> {
    return this.until(async () => {
      const { members } = await this.call("a", (client) =>
        client.call(Cluster.method.memberList, {}),
      );
      return members.every(({ name, peerURLs }) => peerURLs.join() === this.peerUrl(name));
    });
  }

  process(name: string): Member {
    return this.#running.get(name)!;
  }

  async kill(names: string): Promise<void> {
    await Promise.all([...names].map((name) => this.#running.get(name)?.kill()));
  }

  async wipe(names: string): Promise<void> {
    await this.kill(names);
    for (const name of names) rmSync(join(this.root, name), { recursive: true });
  }

  /** Undefined while the port is closed, or does not answer yet. */
  page(name: string, path: string): Promise<Response | undefined> {
    const signal = AbortSignal.timeout(2000);
    return fetch(`http://${this.process(name).endpoint}${path}`, { signal }).catch(() => undefined);
  }

  /** Resolves once the process waits for this reason, with a text that matches. */
  async waits(name: string, reason: string, text = /./): Promise<void> {
    await this.until(async () => {
      const page = await this.page(name, "/members-file");
      const waiting = ((await page?.json().catch(() => {})) as Situation | undefined)?.waiting;
      return waiting?.reason === reason && text.test(waiting.text);
    });
  }

  /** Resolves with the members' ids by name, once they are `names`, with `?` for each learner. */
  async voters(names: string, asked = names[0]!): Promise<Record<string, bigint>> {
    let ids: Record<string, bigint> = {};
    await this.until(async () => {
      const reply = await this.call(asked, (client) =>
        client.call(Cluster.method.memberList, { linearizable: true }),
      ).catch(() => undefined);
      const members = reply?.members ?? [];
      ids = Object.fromEntries(members.map(({ name, ID }) => [name, ID]));
      const found = members.map(({ name, isLearner }) => (isLearner ? "?" : name || "?"));
      return found.sort().join("") === names;
    });
    return ids;
  }

  async call<T>(name: string, work: (client: Client) => Promise<T>): Promise<T> {
    const client = new Client(this.process(name).endpoint);
    return work(client).finally(() => client.close());
  }

  put(name: string): Promise<unknown> {
    return this.call(name, (client) => client.call(KV.method.put, { key: KEY, value: KEY }));
  }

  async hasKey(name: string): Promise<void> {
    const read = () => this.call(name, (client) => client.call(KV.method.range, { key: KEY }));
    await this.until(async () => (await read().catch(() => undefined))?.kvs.length === 1);
  }

  until(holds: () => boolean | Promise<boolean>): Promise<void> {
    const logs = () => [...this.#running].map(([name, one]) => `${name}:\n${one.log()}`).join("\n");
    return until(holds, 90_000).catch(() => assert.fail(logs()));
  }
}
