/** Three voters and a replica with mutual TLS, and a continuous backup, of any build. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { metric } from "../../../lib/cluster/metrics.ts";
import type { Program, Target } from "../../../lib/cluster/node.ts";
import type { Daemon } from "../../../lib/daemon.ts";
import { Client } from "../../../lib/grpc.ts";
import { eventually } from "../../../lib/until.ts";
import type { Fixture } from "../fixture.ts";
import type { Build } from "../releases.ts";

const ROLES = ["", "", "", "replica"];
/** A member cuts its log after this many entries, and then keeps as many for the others. */
export const LOG_ENTRIES = 200;
const LOG_FLAGS = `--snapshot-count ${LOG_ENTRIES} --snapshot-catchup-entries ${LOG_ENTRIES}`;
const PROBE_PAUSE_MS = 500;
/** This limit only turns a hang into a failure. */
const READY_MS_MAX = 120_000;

/** A process that an operator replaces with that of another build. */
export interface Replaceable {
  /** Stops the present process, if there is one. Resolves when the new one is ready. */
  runAs(build: Build): Promise<void>;
}

/** Writes the members file and the certificates. The members do not run yet. */
export async function prepareMembers(fixture: Fixture): Promise<Member[]> {
  const lines = ROLES.map((role, at) => `m${at + 1}=https://127.0.0.${at + 1}:2380 ${role}\n`);
  const hosts = ROLES.map((_, at) => `m${at + 1}=127.0.0.${at + 1}`);
  fixture.write({ members: lines.join("") });
  await fixture.run(`quordutl certs ${hosts.join(" ")} --client app --out certs`);
  return ROLES.map((_, at) => new Member(fixture, at + 1));
}

/** The flags with which a command reaches these members as root. */
export function flagsFor(members: readonly Member[]): string {
  return `--certs certs --endpoints ${members.map(({ endpoint }) => endpoint).join()}`;
}

export class Member implements Target, Replaceable {
  readonly name: string;
  readonly endpoint: string;
  readonly isVoter: boolean;
  /** This client has the certificate of the user `app`. */
  readonly client: Client;
  program: Program = "quord";
  isServing = false;
  readonly #fixture: Fixture;
  readonly #probeAddress: string;
  #daemon: Daemon | undefined;

  constructor(fixture: Fixture, number: number) {
    const read = (file: string): Buffer => readFileSync(join(fixture.dir, "certs", file));
    const tls = { ca: read("ca.crt"), cert: read("app.crt"), key: read("app.key") };
    this.name = `m${number}`;
    this.endpoint = `127.0.0.${number}:2379`;
    this.isVoter = ROLES[number - 1] === "";
    this.client = new Client(this.endpoint, { ...tls, serverName: "localhost" });
    this.#fixture = fixture;
    this.#probeAddress = `127.0.0.${number}:2381`;
  }

  async runAs({ name, quord }: Build): Promise<void> {
    await this.stop("SIGTERM");
    this.program = name === "today" ? "quord" : `quord-${name}`;
    const flags = `--name ${this.name} --members-file members --certs certs --bcrypt-cost 4`;
    this.#daemon = await start(
      this.#fixture,
      `'${quord}' ${flags} ${LOG_FLAGS} --listen-metrics-urls http://${this.#probeAddress}`,
      `http://${this.#probeAddress}/readyz`,
    );
    this.isServing = true;
  }

  /** The member gets its share of the load until it has exited. */
  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    await this.#daemon?.stop(signal);
    this.isServing = false;
  }

  signal(name: "SIGSTOP" | "SIGCONT"): void {
    process.kill(this.#daemon!.pid, name);
  }

  /** Takes the leadership from whichever of the voters has it. */
  async lead(voters: readonly Member[]): Promise<void> {
    const id = `$(quordctl ${flagsFor([this])} endpoint status | cut -d, -f2)`;
    await eventually(() => this.#fixture.run(`quordctl ${flagsFor(voters)} move-leader ${id}`));
  }

  async isLeader(): Promise<boolean> {
    return (await metric(this.#probeAddress, "etcd_server_is_leader")) === 1;
  }

  /** The number of snapshots that the present process has sent or received. */
  snapshots(direction: "send" | "receive"): Promise<number> {
    return metric(this.#probeAddress, `etcd_network_snapshot_${direction}_success`);
  }

  /** The revision in the database file of a stopped member. */
  async storedRevision(): Promise<number> {
    const status = `quordutl snapshot status ${this.name}.etcd/member/snap/db -w json`;
    return JSON.parse(await this.#fixture.run(status)).revision;
  }
}

/** The backup goes into the directory `backups`. */
export function backupOf(fixture: Fixture, members: readonly Member[]): Replaceable {
  let daemon: Daemon | undefined;
  return {
    async runAs({ quord }) {
      await daemon?.stop();
      daemon = await start(
        fixture,
        `'${quord}' backup --to backups ${flagsFor(members)} --metrics-addr 127.0.0.1:2390`,
        "http://127.0.0.1:2390/health",
      );
    },
  };
}

/** Runs a line of bash, and resolves when the URL answers with success. */
function start(fixture: Fixture, line: string, url: string): Promise<Daemon> {
  const signal = AbortSignal.timeout(READY_MS_MAX);
  return fixture.spawn(line).until(async () => {
    await sleep(PROBE_PAUSE_MS);
    return (await fetch(url, { signal }).catch(() => undefined))?.ok;
  }, READY_MS_MAX);
}
