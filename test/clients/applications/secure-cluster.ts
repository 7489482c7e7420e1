/** Members that serve only TLS and demand client certificates, as in the guide to a cluster. */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KV, Maintenance } from "../../lib/api.ts";
import { ctlProgram, serverProgram, utlProgram } from "../../lib/binaries.ts";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { Client, type ClientTls } from "../../lib/grpc.ts";
import { freePorts, freshDir, run } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";

export class SecureMember {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly metricsUrl: string;
  /** A connection of the user root. */
  readonly root: Client;
  readonly #dir = join(freshDir(), "data");
  daemon: Daemon | undefined;

  /** The member takes `port` and the next two. */
  constructor(name: string, port: number, rootTls: ClientTls) {
    this.name = name;
    this.clientUrl = `https://127.0.0.1:${port}`;
    this.peerUrl = `https://127.0.0.1:${port + 1}`;
    this.metricsUrl = `http://127.0.0.1:${port + 2}`;
    this.root = new Client(`127.0.0.1:${port}`, rootTls);
  }

  /** Starts the process unless it runs, and waits for a linearizable read. */
  async start(flags: readonly string[]): Promise<void> {
    this.daemon ??= new Daemon(serverProgram("quord"), [
      `--name=${this.name}`,
      `--data-dir=${this.#dir}`,
      `--listen-client-urls=${this.clientUrl}`,
      `--advertise-client-urls=${this.clientUrl}`,
      `--listen-peer-urls=${this.peerUrl}`,
      `--initial-advertise-peer-urls=${this.peerUrl}`,
      `--listen-metrics-urls=${this.metricsUrl}`,
      ...flags,
    ]);
    const request = { key: Buffer.from("any") };
    await this.daemon.until(() => this.root.call(KV.method.range, request).catch(() => sleep(200)));
  }

  async kill(): Promise<void> {
    await this.daemon?.stop("SIGKILL");
    this.daemon = undefined;
  }

  /** Replaces the data of a member that does not run. `peers` is the flag `--initial-cluster`. */
  async restore(snapshot: string, peers: string): Promise<void> {
    rmSync(this.#dir, { recursive: true });
    const own = [`--name=${this.name}`, `--initial-advertise-peer-urls=${this.peerUrl}`];
    const flags = [...own, `--data-dir=${this.#dir}`, peers, "--bump-revision=2000000000"];
    await outputOf(utlProgram("quord"), ["snapshot", "restore", snapshot, ...flags]);
  }
}

export class SecureCluster {
  readonly members: SecureMember[] = [];
  readonly certs = freshDir();
  readonly #flags = [`--certs=${this.certs}`, "--bcrypt-cost=4"];

  /** The members' certificates are also valid for `store.example`. */
  static async start(size: number, flags: readonly string[] = []): Promise<SecureCluster> {
    const cluster = new SecureCluster();
    const names = Array.from({ length: size }, (_, i) => `m${i + 1}`);
    await cluster.issue(...names.map((name) => `${name}=store.example`));
    for (const name of names) {
      cluster.members.push(new SecureMember(name, await freePorts(3), cluster.tls("root")));
    }
    cluster.#flags.push(cluster.#peersFlag(), ...flags);
    await cluster.startAll();
    return cluster;
  }

  /** The client URLs of the members that run. */
  get endpoints(): string[] {
    return this.#running().map(({ clientUrl }) => clientUrl);
  }

  /** The path of a file in the certificate directory. */
  cert(file: string): string {
    return join(this.certs, file);
  }

  /** What a client needs to present the certificate `name`. */
  tls(name: string): ClientTls {
    return {
      ca: readFileSync(this.cert("ca.crt")),
      cert: readFileSync(this.cert(`${name}.crt`)),
      key: readFileSync(this.cert(`${name}.key`)),
      serverName: "store.example",
    };
  }

  /** Issues certificates. The arguments are those of `quordutl certs`. */
  async issue(...args: string[]): Promise<void> {
    await outputOf(utlProgram("quord"), ["certs", ...args, "--out", this.certs]);
  }

  /** Runs quordctl as root, and returns its output. Rejects if it fails. */
  ctl(...args: string[]): Promise<string> {
    const flags = [`--certs=${this.certs}`, `--endpoints=${this.endpoints.join(",")}`];
    return outputOf(ctlProgram("quord"), [...flags, "--command-timeout=30s", ...args]);
  }

  /** Adds root to the users, applies them, and so turns authentication on. */
  async apply({ roles, users }: { roles: object; users: object }): Promise<void> {
    const access = JSON.stringify({ roles, users: { root: {}, ...users } });
    await this.ctl("apply", freshFile("access.json", access));
  }

  /** Writes a key as root, also through an election, and returns the revision. */
  async put(key: string, value: string | Buffer): Promise<bigint> {
    const request = { key: Buffer.from(key), value: Buffer.from(value) };
    const { header } = await eventually(() =>
      this.#running()[0]!.root.call(KV.method.put, request),
    );
    return header!.revision;
  }

  /** Writes an unrelated key, and compacts all that an earlier watch could resume from. */
  async compact(): Promise<void> {
    await this.put("unrelated", "1");
    await this.ctl("compact", "--physical", String(await this.put("unrelated", "2")));
  }

  /** Saves a snapshot of the leader. */
  async save(file: string): Promise<void> {
    const flags = [`--certs=${this.certs}`, `--endpoints=${(await this.leader()).clientUrl}`];
    await outputOf(ctlProgram("quord"), [...flags, "--dial-timeout=1m", "snapshot", "save", file]);
  }

  /** Starts all members again from a snapshot, with the same member ids, and a bumped revision. */
  async restore(snapshot: string): Promise<void> {
    await this.killAll();
    for (const member of this.members) await member.restore(snapshot, this.#peersFlag());
    await this.startAll();
  }

  leader(): Promise<SecureMember> {
    return eventually(async () => {
      for (const member of this.#running()) {
        const { leader, header } = await member.root.call(Maintenance.method.status, {});
        if (leader === header?.memberId) return member;
      }
      throw new Error("no member is the leader");
    });
  }

  /** Makes a member the leader. */
  lead(member: SecureMember): Promise<void> {
    return eventually(async () => {
      const { header } = await member.root.call(Maintenance.method.status, {});
      const { root } = await this.leader();
      await root.call(Maintenance.method.moveLeader, { targetID: header!.memberId });
    });
  }

  async startAll(): Promise<void> {
    await Promise.all(this.members.map((member) => member.start(this.#flags)));
  }

  async killAll(): Promise<void> {
    await Promise.all(this.members.map((member) => member.kill()));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killAll();
    for (const { root } of this.members) root.close();
  }

  #peersFlag(): string {
    const peers = this.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`);
    return `--initial-cluster=${peers.join(",")}`;
  }

  #running(): SecureMember[] {
    return this.members.filter(({ daemon }) => daemon !== undefined);
  }
}

/** Runs a program to its end, and returns its standard output. Rejects if it fails. */
export async function outputOf(program: string, args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(program, args);
  assert.equal(code, 0, `${args.join(" ")}: ${stderr}`);
  return stdout;
}
