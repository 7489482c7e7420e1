import { Prng } from "../../../../src/common/base/index.ts";
import type { Member, PeerFeatures } from "../../../../src/consensus/member/index.ts";
import type { StoredClaim } from "../../../../src/server/members-file/claim-file.ts";
import { idToHex } from "../../../../src/state/cluster/index.ts";
import type { MemberList } from "../../../../src/state/member-list/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Machine } from "../cluster/machine.ts";
import { DIR } from "../data-dir.ts";
import type { Wipe } from "./plan.ts";
import { ListedProcess } from "./process.ts";

/** A machine whose processes have `--members-file`, and so start and stop members by themselves. */
export class ListedMachine extends Machine {
  /** The content of its members file. */
  list: MemberList = [];
  /** The content of its claim file, which changes in one durable step. */
  claim: StoredClaim | undefined;
  peerFeatures: PeerFeatures = new Map();
  /** False for a founder that has always been listed and sound. A learner may have to give way. */
  mayBeRemoved = this.isSpare;
  readonly #cluster: Cluster;
  readonly #random: Prng;
  /** The ids whose logs this machine has had, and has no longer. */
  readonly #formerIds = new Set<bigint>();
  /** All members that have run here. One that has ended still shows what it had applied. */
  readonly #members: Member[] = [];
  #process: ListedProcess | undefined;

  constructor(name: string, cluster: Cluster, seed: number, isSpare: boolean) {
    super(name, cluster, seed, isSpare);
    this.#cluster = cluster;
    this.#random = new Prng(seed ^ 0x115d);
  }

  get process(): ListedProcess | undefined {
    return this.#process?.isAlive === true ? this.#process : undefined;
  }

  get hasLog(): boolean {
    return this.disk.has(DIR.wal) && this.disk.list(DIR.wal).some((file) => file.endsWith(".wal"));
  }

  override boot(): void {
    if (this.process !== undefined || this.isDown) return;
    this.#process = new ListedProcess(this, this.#cluster, this.#random.next());
  }

  override crash(how: "killed" | "power lost", ms: number): void {
    this.process?.end();
    super.crash(how, ms);
  }

  override stop(ms: number): void {
    if (this.life === undefined) return this.crash("killed", ms);
    this.process?.abort();
    super.stop(ms);
  }

  wipe({ downMs, keepsClaim }: Wipe): void {
    const { claim } = this;
    this.#cluster.say("***", `${this.name} loses its ${keepsClaim ? "log" : "disk"}`);
    this.crash(this.#random.oneIn(2) ? "killed" : "power lost", downMs);
    this.emptyDisk();
    if (keepsClaim) this.claim = claim;
  }

  /** Checks that no id runs without the log in which it may have voted. */
  runs(member: Member): void {
    const id = member.ids.memberId;
    this.#members.push(member);
    this.memberId = id;
    if (this.#formerIds.has(id))
      this.#cluster.violate(`${this.name} runs as ${idToHex(id)}, which has had another log`);
  }

  /** Checks that the data is of a member whose removal was committed, and had a reason. */
  putAside(): void {
    const { name, memberId } = this;
    const cluster = this.#cluster;
    const isRemoved = (id: bigint): boolean =>
      cluster.machines.some((one) => one instanceof ListedMachine && one.#knowsRemoval(id));
    if (memberId !== undefined && !isRemoved(memberId))
      cluster.violate(`${name} puts the data of a member aside`);
    if (!this.mayBeRemoved) cluster.violate(`${name} was removed without a reason`);
    this.emptyDisk();
  }

  #knowsRemoval(id: bigint): boolean {
    return this.#members.some(({ state }) => state.members.isRemoved(id));
  }

  protected override emptyDisk(): void {
    if (this.memberId !== undefined) this.#formerIds.add(this.memberId);
    this.memberId = this.claim = undefined;
    this.peerFeatures = new Map();
    this.mayBeRemoved = true;
    super.emptyDisk();
  }
}
