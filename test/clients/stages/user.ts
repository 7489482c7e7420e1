/** Users with certificates, as quordctl and agents use them. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import type { Problem } from "../../../src/client/deploys/index.ts";
import { ctlProgram } from "../../lib/binaries.ts";
import { endWithUs, type Ran, run } from "../../lib/processes.ts";
import { eventually, until } from "../../lib/until.ts";
import type { SecureCluster } from "../applications/secure-cluster.ts";

/** Only a fault makes a wait this long, so it turns a hang into a failure. */
export const WAIT_SECONDS = 300;
export const HUNG_MS: number = 2000 * WAIT_SECONDS;

/** A line of the JSON output of `deploy`. */
export interface Line {
  readonly event: string;
  readonly result?: string;
  readonly failures?: readonly Problem[];
  readonly notBack?: readonly Problem[];
}

/** Adds the roles, and for each role a user of the same name with a certificate. */
export async function addUsers(cluster: SecureCluster, roles: object): Promise<void> {
  const names = Object.keys(roles);
  await cluster.issue(...names.map((name) => `--client=${name}`));
  const users = Object.fromEntries(names.map((name) => [name, { roles: [name] }]));
  await cluster.apply({ roles, users });
}

/** The section `cluster` of an agent that acts as this user. */
export function agentLogin(cluster: SecureCluster, name: string): object {
  const own = cluster.cert(name);
  return {
    endpoints: cluster.endpoints,
    tls: { cacert: cluster.cert("ca.crt"), cert: `${own}.crt`, key: `${own}.key` },
    // A machine stays listed, however slow the test is.
    "lease-ttl": "1h",
  };
}

export class User {
  readonly #flags: readonly string[];

  constructor(cluster: SecureCluster, name: string) {
    this.#flags = [
      `--endpoints=${cluster.endpoints.join(",")}`,
      `--cacert=${cluster.cert("ca.crt")}`,
      `--cert=${cluster.cert(`${name}.crt`)}`,
      `--key=${cluster.cert(`${name}.key`)}`,
      "--dial-timeout=1m",
      "--command-timeout=1m",
    ];
  }

  attempt(...args: readonly string[]): Promise<Ran> {
    return run(ctlProgram("quord"), [...this.#flags, ...args], { timeoutMs: HUNG_MS });
  }

  /** Resolves to the standard output. Rejects if the command fails. */
  async run(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(...args);
    assert.equal(code, 0, `${args.join(" ")}:\n${stdout}${stderr}`);
    return stdout;
  }

  /** Resolves when so many machines report on `name`, in whichever state. */
  async awaitReports(name: string, count: number): Promise<void> {
    await eventually(async () => {
      const { stdout } = await this.attempt("rollout", name, "--write-out=json");
      assert.equal(JSON.parse(stdout).machines, count, stdout);
    });
  }

  deploy(...args: readonly string[]): DeployCommand {
    const usual = ["--yes", "--write-out=json", `--wait=${WAIT_SECONDS}s`];
    return new DeployCommand([...this.#flags, "deploy", ...usual, ...args]);
  }
}

/** A `quordctl deploy` that runs. */
export class DeployCommand {
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  readonly #ended: Promise<Ran>;

  constructor(args: readonly string[]) {
    const child = spawn(ctlProgram("quord"), args, { timeout: HUNG_MS, killSignal: "SIGKILL" });
    endWithUs((this.#child = child));
    child.stdin.end();
    createInterface({ input: child.stdout }).on("line", (line) => this.#lines.push(line));
    this.#ended = Promise.all([once(child, "close"), text(child.stderr)]).then(
      ([[code], stderr]) => ({ code: code ?? 128, stdout: this.#lines.join("\n"), stderr }),
    );
  }

  async prints(event: string): Promise<void> {
    const hasPrinted = (): boolean => this.#events().some((line) => line.event === event);
    await until(() => hasPrinted() || this.#child.stdout!.closed, HUNG_MS);
    if (!hasPrinted()) assert.fail(`no event ${event}:\n${JSON.stringify(await this.#ended)}`);
  }

  kill(signal: NodeJS.Signals): Promise<Ran> {
    this.#child.kill(signal);
    return this.#ended;
  }

  /** The status and the output, when the command has ended. A killed command has the status 128. */
  ended(): Promise<Ran> {
    return this.#ended;
  }

  async status(): Promise<number> {
    return (await this.#ended).code;
  }

  /** Resolves to the last line, which must have this `result`. Checks the status, too. */
  async endsAs(result: "deployed" | "staged" | "aborted" | "undone"): Promise<Line> {
    const { code, stdout, stderr } = await this.#ended;
    const last = this.#events().at(-1);
    const found = { result: last?.result, isSuccess: code === 0, notBack: last?.notBack ?? [] };
    const wanted = { result, isSuccess: result !== "undone", notBack: [] };
    assert.deepEqual(found, wanted, `status ${code}:\n${stdout}\n${stderr}`);
    return last!;
  }

  /** The command must fail with such a message. */
  async failsWith(message: RegExp): Promise<void> {
    const { code, stdout, stderr } = await this.#ended;
    assert.notEqual(code, 0, stdout);
    assert.match(stderr, message);
  }

  #events(): Line[] {
    return this.#lines.map((line) => JSON.parse(line));
  }
}
