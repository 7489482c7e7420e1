/** Three members with TLS and users, the machines, and the script that deploys to them. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { ctlProgram } from "../../lib/binaries.ts";
import { freshFile } from "../../lib/daemon.ts";
import { type Ran, run } from "../../lib/processes.ts";
import { SecureCluster } from "../applications/secure-cluster.ts";
import { KEY, Machine } from "./machine.ts";

const NAMES = ["web1", "web2", "web3"];
/** Only a fault makes a wait this long, so it turns a hang into a failure. */
const WAIT_SECONDS = 600;

export class Deployment {
  readonly cluster: SecureCluster;
  readonly machines: readonly Machine[];

  constructor(cluster: SecureCluster, classPath: string | undefined) {
    this.cluster = cluster;
    this.machines = NAMES.map((name) => new Machine(name, classPath));
  }

  /** Each user has only the permissions that the reference names. */
  async start(): Promise<void> {
    const roles: Record<string, object> = {
      deployer: { readWrite: ["shop/"], read: ["rollout-reports/"] },
    };
    for (const name of NAMES)
      roles[name] = { read: ["shop/"], readWrite: [`rollout-reports/${name}/`] };
    const users = Object.keys(roles).map((name) => [name, { roles: [name] }] as const);
    await this.cluster.issue(...users.map(([name]) => `--client=${name}`));
    await this.cluster.apply({ roles, users: Object.fromEntries(users) });
    await this.put(fileWith("first"));
    await Promise.all(this.machines.map((machine) => machine.start(this.cluster)));
  }

  /** Runs a line of the shell, in which `quordctl` is the deployer's. */
  shell(line: string): Promise<Ran> {
    const { cluster } = this;
    const flags = [
      `--endpoints=${cluster.members.map(({ clientUrl }) => clientUrl).join(",")}`,
      `--cacert=${cluster.cert("ca.crt")}`,
      `--cert=${cluster.cert("deployer.crt")}`,
      `--key=${cluster.cert("deployer.key")}`,
      "--dial-timeout=1m",
      "--command-timeout=1m",
    ];
    const script = line.replaceAll("quordctl", `"$0" ${flags.join(" ")}`);
    return run("bash", ["-c", script, ctlProgram("quord")], { timeoutMs: 1100 * WAIT_SECONDS });
  }

  async put(file: string): Promise<void> {
    const { code, stderr } = await this.shell(`quordctl put ${KEY} < ${freshFile("a.yaml", file)}`);
    assert.equal(code, 0, stderr);
  }

  /** The two lines of a deployment script. */
  deploy(file: string, waitSeconds: number = WAIT_SECONDS): Promise<Ran> {
    return this.shell(`quordctl put ${KEY} < ${freshFile("application.yaml", file)} &&
      quordctl rollout ${KEY} --min 3 --wait ${waitSeconds}s`);
  }

  /** Waits for the rollout. Without `--min`, no missing machine can be what holds it up. */
  follow(): Promise<Ran> {
    return this.shell(`quordctl rollout ${KEY} --wait ${WAIT_SECONDS}s`);
  }

  /** A status of 0 claims that all programs have the change, so they get no more time. */
  async assertArrived({ code, stdout, stderr }: Ran, greeting: string): Promise<void> {
    assert.equal(code, 0, `${stdout}${stderr}`);
    for (const machine of this.machines) {
      assert.match(stdout, new RegExp(`^${machine.name} +current `, "m"));
      assert.equal((await machine.settings()).greeting, greeting, machine.name);
    }
  }

  /**
   * Repeats `rollout` until it lists these machines in this state, and the others as current. No
   * attempt may end with 0.
   */
  async assertHeldUp(late: readonly Machine[], state: "behind" | "failed"): Promise<Ran> {
    const names = late.map(({ name }) => name);
    const wanted = NAMES.map((name) => `${name} ${names.includes(name) ? state : "current"}`);
    const end = performance.now() + 1000 * WAIT_SECONDS;
    // Each attempt gives the machines longer to show that they are there.
    for (let seconds = 2; ; seconds++, await sleep(250)) {
      const ran = await this.shell(`quordctl rollout ${KEY} --command-timeout=${seconds}s`);
      assert.notEqual(ran.code, 0, `the status is 0 in spite of ${names}:\n${ran.stdout}`);
      const listed = new Set(ran.stdout.split("\n").map((line) => line.split(/ +/, 2).join(" ")));
      if (wanted.every((line) => listed.has(line))) {
        assert.ok(ran.stderr.includes(`not current: ${names.join(", ")}\n`), ran.stderr);
        return ran;
      }
      assert.ok(performance.now() < end, `never ${wanted}:\n${ran.stdout}${ran.stderr}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine[Symbol.asyncDispose]()));
  }
}

/** A settings file. `more` has further lines below `shop`. */
export function fileWith(greeting: string, ...more: readonly string[]): string {
  return ["shop:", `  greeting: ${greeting}`, ...more.map((line) => `  ${line}`), ""].join("\n");
}
