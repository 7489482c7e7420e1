import assert from "node:assert/strict";
import { json } from "node:stream/consumers";
import { freePort } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { httpsTo, type Send } from "./certificates.ts";
import { BY_NEW_MEMBERS, IN_PLACE } from "./guide.ts";
import type { Service, Shell, Variables } from "./shell.ts";

/** The ports that stand for one machine. */
type Machine = Readonly<Record<"client" | "peer" | "metrics", number>>;

export interface Member {
  readonly name: string;
  readonly machine: Machine;
  readonly flags: string;
  readonly send: Send;
  service: Service;
}

/** Three members, and the one that replaces one of them. */
const MACHINES = 4;
const SNAPSHOT_COUNT = 10_000;

/** The flags of kubeadm's manifest that etcd 3.7 no longer takes. */
export const FLAGS_OF_3_5 =
  "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s";

const url = (port: number): string => `https://127.0.0.1:${port}`;

/** The store of a Kubernetes control plane, and an operator's steps on it. */
export class Cluster {
  /** The oldest comes first. */
  readonly members: Member[] = [];
  readonly #machines: Machine[] = [];
  readonly #shell: Shell;
  readonly #flags: string;
  #named = 0;

  /** All members get `flags` beside those of kubeadm. */
  constructor(shell: Shell, flags = FLAGS_OF_3_5) {
    this.#flags = flags;
    this.#shell = shell;
  }

  /** The client URLs of present and future members. */
  get endpoints(): string[] {
    return this.#machines.map(({ client }) => url(client));
  }

  /** Grows as with kubeadm: one member begins, and two join as learners. All run `command`. */
  async found(command: string = IN_PLACE.etcd): Promise<void> {
    while (this.#machines.length < MACHINES) {
      this.#machines.push({
        client: await freePort(),
        peer: await freePort(),
        metrics: await freePort(),
      });
    }
    const [name, machine] = this.#next();
    this.#start(name, machine, {
      command,
      more: `--initial-cluster=${name}=${url(machine.peer)}`,
    });
    while (this.members.length < 3) await this.add(command);
  }

  /** Writes until the members cut their logs, so that a new member needs a snapshot. */
  async age(): Promise<void> {
    let left = SNAPSHOT_COUNT;
    const write = async (): Promise<void> => {
      while (left-- > 0)
        await eventually(() => call(this.members[0]!, "kv/put", { key: btoa("age") }));
    };
    await Promise.all(Array.from({ length: 100 }, write));
  }

  /** Runs a command whose quordctl calls this member. */
  run(command: string, member: Member, variables: Variables = {}): Promise<string> {
    return this.#shell.run(command, {
      ETCDCTL_ENDPOINTS: url(member.machine.client),
      ETCDCTL_CACERT: "ca.pem",
      ETCDCTL_CERT: "root.pem",
      ETCDCTL_KEY: "root-key.pem",
      FLAGS: member.flags,
      ...variables,
    });
  }

  async restart(member: Member, command: string): Promise<void> {
    const runsEtcd = !member.service.log().includes('"quord-version"');
    if (runsEtcd) await eventually(() => this.#moveLeaderFrom(member));
    await member.service.stop();
    member.service = this.#shell.start(member.name, command, { FLAGS: member.flags });
    await eventually(() => this.run(IN_PLACE.wait, member));
  }

  /** Adds a learner, starts it with the command, and promotes it. */
  async add(command: string): Promise<Member> {
    const [name, machine] = this.#next();
    const via = this.members.at(-1)!;
    const printed = await eventually(() =>
      this.run(BY_NEW_MEMBERS.add, via, { NAME: name, PEER_URL: url(machine.peer) }),
    );
    const all = /ETCD_INITIAL_CLUSTER="(.*)"/.exec(printed)![1];
    const member = this.#start(name, machine, {
      command,
      more: `--initial-cluster=${all} --initial-cluster-state=existing`,
    });
    const NEW_ID = await eventually(() => idOf(member));
    await eventually(() => this.run(BY_NEW_MEMBERS.promote, via, { NEW_ID }));
    return member;
  }

  async removeOldest(): Promise<void> {
    const old = this.members.shift()!;
    const OLD_ID = await idOf(old);
    await eventually(() => this.run(BY_NEW_MEMBERS.remove, this.members[0]!, { OLD_ID }));
    await old.service.stop();
  }

  /** Each member lists three voters, and its raft counts three, too. */
  async assertVoters(): Promise<void> {
    const ids = (await Promise.all(this.members.map(idOf))).toSorted();
    assert.equal(ids.length, 3);
    for (const member of this.members) {
      const { members } = await call<{ members: { ID: string; isLearner?: true }[] }>(
        member,
        "cluster/member/list",
      );
      assert.deepEqual(
        members.map(({ ID, isLearner }) => (isLearner ? "learner" : hex(ID))).toSorted(),
        ids,
        `the members of ${member.name}`,
      );
      const switches = [
        ...member.service.log().matchAll(/switched to configuration voters=\(([\w ]*)\)/g),
      ];
      assert.equal(switches.at(-1)?.[1]!.split(" ").length, 3, `the voters of ${member.name}`);
    }
  }

  async assertEqualHashes(): Promise<void> {
    const { revision } = await headerOf(this.members[0]!);
    const printed = await this.run(
      `quordctl endpoint hashkv --cluster --rev ${revision}`,
      this.members[0]!,
    );
    const hashes = printed
      .trim()
      .split("\n")
      .map((line) => line.split(", ")[1]);
    assert.deepEqual(
      hashes,
      this.members.map(() => hashes[0]),
      printed,
    );
  }

  /**
   * An etcd that stops closes its clients' streams first, and hands over afterwards. A watch that
   * is opened again in that election gets "no leader", and kube-apiserver then ends its watches.
   */
  async #moveLeaderFrom(member: Member): Promise<void> {
    const field = async (name: string, of: Member): Promise<string> => {
      const fields = await this.run("quordctl endpoint status -w fields", of);
      return hex(new RegExp(`^"${name}" : (\\d+)$`, "m").exec(fields)![1]!);
    };
    if ((await field("Leader", member)) !== (await field("MemberID", member))) return;
    const other = this.members.find((one) => one !== member)!;
    await this.run(`quordctl move-leader ${await field("MemberID", other)}`, member);
  }

  #next(): [name: string, machine: Machine] {
    const machine = this.#machines[this.#named++ % MACHINES]!;
    return [`m${this.#named}`, machine];
  }

  #start(
    name: string,
    machine: Machine,
    { command, more }: { command: string; more: string },
  ): Member {
    const flags = `${kubeadmFlags(name, machine)} ${this.#flags} ${more}`;
    const service = this.#shell.start(name, command, { FLAGS: flags });
    const member = { name, machine, flags, service, send: httpsTo(machine.client, this.#shell) };
    this.members.push(member);
    return member;
  }
}

/** Calls a method of the member's JSON API. */
export async function call<T>(
  { send }: Pick<Member, "send">,
  method: string,
  request: object = {},
): Promise<T> {
  return (await json(await send("POST", `/v3/${method}`, request))) as T;
}

type Header = Readonly<Record<"member_id" | "revision", string>>;

const headerOf = async (member: Member): Promise<Header> =>
  (await call<{ header: Header }>(member, "maintenance/status")).header;
const idOf = async (member: Member): Promise<string> => hex((await headerOf(member)).member_id);
const hex = (decimal: string): string => BigInt(decimal).toString(16);

/** The flags of kubeadm's manifest that every etcd takes. */
const kubeadmFlags = (name: string, { client, peer, metrics }: Machine): string => `
  --name=${name} --data-dir=${name}.etcd --snapshot-count=${SNAPSHOT_COUNT}
  --listen-client-urls=${url(client)} --advertise-client-urls=${url(client)}
  --listen-peer-urls=${url(peer)} --initial-advertise-peer-urls=${url(peer)}
  --listen-metrics-urls=http://127.0.0.1:${metrics}
  --cert-file=server.pem --key-file=server-key.pem --client-cert-auth=true --trusted-ca-file=ca.pem
  --peer-cert-file=peer.pem --peer-key-file=peer-key.pem
  --peer-client-cert-auth=true --peer-trusted-ca-file=ca.pem`;
