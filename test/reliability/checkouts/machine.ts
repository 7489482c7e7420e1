/**
 * A machine with a real agent. Its `check` and `reload` are requests to this process, which looks
 * at the target while the agent waits for the answer.
 */
import { once } from "node:events";
import {
  type FSWatcher,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  watch,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { dirname, join, relative } from "node:path";
import { agentLogin } from "../../clients/stages/user.ts";
import type { SecureCluster } from "../../clients/applications/secure-cluster.ts";
import { AgentProcess } from "../../lib/agent.ts";
import { deployedOver, differencesOf, readTree, type Tree } from "../../lib/clients/trees.ts";
import { REFUSED } from "./project.ts";
import { PREFIX, type Store } from "./store.ts";

export interface Role {
  readonly name: string;
  /** Without stages, the machine gets a change when the keys do. */
  readonly hasStages: boolean;
  /** Whether the target has files and links from before the first deployment. */
  readonly hasPast: boolean;
}

/** What an agent is doing. During a `write`, its target has just changed. */
export const MOMENTS = ["check", "write", "reload"] as const;
export type Moment = (typeof MOMENTS)[number];

/** What a target has: the checkout of a commit, or nothing that was deployed. */
export type Version = Tree | "none";

const PAST_FILES = [
  "etc/run.sh",
  "etc/local.txt",
  "etc/conf.d/local.txt",
  "other/app.conf",
  "other/lib/tool",
];
/** The first three links stand where commits have a file or a folder. */
const PAST_LINKS = {
  "etc/app.conf": "../other/app.conf",
  "etc/sites-enabled/site": "../conf.d/local.txt",
  "etc/lib": "../other/lib",
  "etc/conf.d/local-link": "../../other/app.conf",
  "etc/dangling": "nowhere",
};

export class Machine {
  readonly role: Role;
  /** What `check` and `reload` may see. Anything else is a problem. */
  allowed: readonly Version[] = ["none"];
  /** The agent goes on when the result has settled, unless it is writing. */
  onMoment: (moment: Moment) => unknown = () => {};
  /** How often `check` has refused a folder. */
  refusals = 0;
  readonly #agent = new AgentProcess("");
  readonly #target = join(this.#agent.dir, "etc");
  /** Links of the target lead into this folder, which must never change. */
  readonly #other = join(this.#agent.dir, "other");
  readonly #commands = createServer();
  readonly #problems: string[] = [];
  #past: { readonly target: Tree; readonly other: Tree } = { target: new Map(), other: new Map() };
  /** What the program has read at its last reload. */
  #loaded: Tree = new Map();
  /** A killed agent's command may still arrive, while the next agent writes. */
  #killedPids = new Set<number>();
  #watcher: FSWatcher | undefined;

  constructor(role: Role) {
    this.role = role;
  }

  get log(): string {
    return this.#agent.log;
  }

  async start(cluster: SecureCluster): Promise<void> {
    this.#commands.on("request", async (request, response) => {
      const isPassed = await this.#runCommand(new URL(request.url!, "http://any"));
      response.writeHead(isPassed ? 200 : 400).end();
    });
    await once(this.#commands.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(this.#commands.address() as AddressInfo).port}`;
    const call = (name: Moment): string[] => {
      return ["sh", "-c", `exec curl -fsS "${url}/${name}?pid=$PPID&folder=$1"`, "-"];
    };
    const entry = {
      prefix: PREFIX,
      target: this.#target,
      check: [...call("check"), "{folder}"],
      reload: call("reload"),
      timeout: "1h",
      [this.role.hasStages ? "stages" : "report"]: true,
    };
    this.#agent.write({
      machine: this.role.name,
      cluster: agentLogin(cluster, this.role.name),
      "state-dir": "state",
      templates: [entry],
    });
    this.#install();
    await this.#agent.start();
  }

  /** `kill -9`, and a new start. With `isNew`, the machine comes back as it was first installed. */
  async crash(store: Store, { isNew = false } = {}): Promise<void> {
    this.#killedPids.add(this.#agent.pid);
    await this.#agent.stop("SIGKILL");
    const leases = await store.leasesOf(this.role.name);
    if (isNew) this.#install();
    await this.#agent.start();
    await store.expire(leases);
  }

  /** What has gone wrong so far, and how the machine differs from one that runs this version. */
  problems(version: Version): string[] {
    const wanted = this.#treeOf(version);
    const compare = (what: string, trees: { found: Tree; wanted: Tree }): string[] =>
      differencesOf(trees).map((difference) => `${what} ${difference}`);
    return [
      ...this.#problems,
      ...compare("the target has", { found: readTree(this.#target), wanted }),
      ...compare("the last reload saw", { found: this.#loaded, wanted }),
      ...compare("behind a link is", { found: readTree(this.#other), wanted: this.#past.other }),
    ].map((problem) => `${this.role.name}: ${problem}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#watcher?.close();
    await this.#agent.stop("SIGKILL");
    this.#commands.close();
  }

  #install(): void {
    const place = (path: string): string => {
      mkdirSync(dirname(join(this.#agent.dir, path)), { recursive: true });
      return join(this.#agent.dir, path);
    };
    this.#watcher?.close();
    for (const name of ["etc", "other", "state"])
      rmSync(place(name), { recursive: true, force: true });
    mkdirSync(this.#target);
    if (this.role.hasPast) {
      for (const path of PAST_FILES) writeFileSync(place(path), `${path} from before\n`);
      for (const [path, to] of Object.entries(PAST_LINKS)) symlinkSync(to, place(path));
    }
    this.#past = { target: readTree(this.#target), other: readTree(this.#other) };
    this.#loaded = this.#past.target;
    this.#watcher = watch(this.#target, (_, name) => this.#noteWrite(name ?? ""));
  }

  #treeOf(version: Version): Tree {
    return version === "none" ? this.#past.target : deployedOver(this.#past.target, version);
  }

  /** Resolves with whether the command passes. */
  async #runCommand({ pathname, searchParams }: URL): Promise<boolean> {
    if (this.#killedPids.has(Number(searchParams.get("pid")))) return false;
    const moment = pathname.slice(1) as Moment;
    const isPassed = moment === "check" ? this.#check(searchParams.get("folder")!) : this.#reload();
    await this.onMoment(moment);
    return isPassed;
  }

  #check(copy: string): boolean {
    if (!relative(this.#target, copy).startsWith(".."))
      this.#problems.push(`the copy for check lies in the target: ${copy}`);
    if (hasRefusedFile(this.#target)) this.#problems.push("the target has a refused file");
    if (!hasRefusedFile(copy)) {
      // A copy may have the machine's own links in another form, to reach the same files.
      this.#judge("check", readTree(copy), (wanted, path) => !wanted.get(path)?.startsWith("link"));
      return true;
    }
    this.refusals++;
    return false;
  }

  #reload(): boolean {
    this.#loaded = readTree(this.#target);
    this.#judge("reload", this.#loaded, () => true);
    return true;
  }

  /** Notes a problem unless the tree is one of the allowed versions, at all paths that count. */
  #judge(moment: Moment, tree: Tree, counts: (wanted: Tree, path: string) => boolean): void {
    const [nearest] = this.allowed
      .map((version) => {
        const whole = this.#treeOf(version);
        const part = (of: Tree): Tree => new Map([...of].filter(([path]) => counts(whole, path)));
        return differencesOf({ found: part(tree), wanted: part(whole) });
      })
      .toSorted((a, b) => a.length - b.length);
    for (const difference of nearest!) this.#problems.push(`a ${moment} saw ${difference}`);
  }

  #noteWrite(name: string): void {
    if (isRefusedFile(join(this.#target, name))) this.#problems.push(`${name} was a refused file`);
    void this.onMoment("write");
  }
}

function hasRefusedFile(folder: string): boolean {
  return readTree(folder)
    .keys()
    .some((path) => isRefusedFile(join(folder, path)));
}

function isRefusedFile(path: string): boolean {
  try {
    return readFileSync(path).includes(REFUSED);
  } catch {
    // It is a folder or a dangling link, or it has just been removed.
    return false;
  }
}
