import { Prng } from "../../../../src/common/base/index.ts";
import type { ClusterMember } from "../../../../src/state/cluster/index.ts";
import {
  api,
  decodeMessage,
  encodeMessage,
  type Init,
  type Schema,
} from "../../../../src/wire/proto/index.ts";
import { Dialer, type Reply } from "./dialer.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

const TIMEOUT_MS = 8000;
const RETRY_MS = 400;
/** DowngradeRequest.DowngradeAction. */
const ENABLE = 1;
const CANCEL = 2;
/** Time after which the operator gives up a change. */
const TRY_MS = 12_000;
/** The longest time until the operator sees to a damaged member, which may restart meanwhile. */
const NOTICE_MS = 4000;
/** How the URLs of learners that never start begin, and the longest pause between their changes. */
const ABSENT = "http://absent-";
const CHURN_MS = 400;

/**
 * Changes the membership as an operator would: adds learners and promotes them, removes members,
 * replaces damaged ones, changes URLs and moves the leadership. Replies may get lost.
 */
export class Operator {
  readonly #cluster: Cluster;
  readonly #dialer: Dialer;
  readonly #random: Prng;
  #isOver = false;
  #generation = 0;
  /** Changes under way. */
  readonly #works = new Set<Promise<void>>();
  /** Replacements take turns, or one would remove the learner that another has just added. */
  #replacing = Promise.resolve();

  constructor(cluster: Cluster, seed: number) {
    this.#cluster = cluster;
    this.#dialer = new Dialer("op", cluster);
    this.#random = new Prng(seed);
  }

  /** An exception here is a bug of the simulation. */
  protected spawn(work: Promise<void>): void {
    const done = work.catch((error: unknown) =>
      this.#cluster.violate(`the operator failed: ${(error as Error).stack}`),
    );
    this.#works.add(done);
    void done.then(() => this.#works.delete(done));
  }

  /** Starts the cluster. */
  found(): void {
    const cluster = this.#cluster;
    cluster.boot();
    if (cluster.replica !== undefined) this.keep(cluster.replica);
    if (cluster.plan.hasChurn) this.churn();
  }

  join(): void {
    const { machines, replica } = this.#cluster;
    const spare = machines.find((machine) => machine.isSpare && machine !== replica);
    if (spare !== undefined) this.spawn(this.#join(spare));
  }

  /** Adds the replica, and adds it again whenever it was removed. */
  keep(replica: Machine): void {
    this.spawn(this.#keep(replica));
  }

  /** Replaces the machine's member by a new one on an empty disk. Calls `done` when that votes. */
  replace(machine: Machine, done: () => void): void {
    this.#cluster.clock.after(this.#random.below(NOTICE_MS), () => {
      machine.retire();
      this.#replacing = this.#replacing.then(() => this.#replace(machine)).then(done);
      this.spawn(this.#replacing);
    });
  }

  /** Adds and removes a learner again and again. Some of these changes overlap. */
  churn(): void {
    if (this.#isOver) return;
    this.spawn(this.#toggleLearner());
    this.#cluster.clock.after(this.#random.below(CHURN_MS), () => this.churn());
  }

  downgrade(): void {
    this.spawn(this.#downgrade());
  }

  leave(machine: Machine): void {
    this.spawn(this.#leave(machine));
  }

  update(machine: Machine): void {
    this.spawn(this.#update(machine));
  }

  move(to: Machine): void {
    this.spawn(this.#move(to));
  }

  /**
   * Completes the changes that were interrupted, once the faults are over: learners other than the
   * replica are promoted or removed.
   */
  async finish(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#works);
    await this.#askDowngrade({ action: CANCEL, version: "" });
    const until = this.#cluster.clock.now + 3 * TRY_MS;
    while (this.#cluster.clock.now < until) {
      const members = await this.#list();
      const odd = members
        ?.filter(({ id }) => id !== this.#cluster.replica?.memberId)
        .filter(({ id, isLearner }) => isLearner || !this.#machineOf(id));
      if (odd?.length === 0) return;
      for (const { id, isLearner } of odd ?? []) {
        if (isLearner && this.#machineOf(id)?.host !== undefined) await this.#promote(id);
        else if (this.#machineOf(id) === undefined) await this.#remove(id);
      }
      await this.#cluster.clock.sleep(RETRY_MS);
    }
    this.#cluster.violate("members can be neither promoted nor removed");
  }

  #machineOf(id: bigint): Machine | undefined {
    return this.#cluster.machines.find((machine) => machine.memberId === id);
  }

  async #keep(replica: Machine): Promise<void> {
    while (!this.#isOver) {
      if (replica.isSpare) {
        this.#replacing = this.#replacing.then(() => this.#replace(replica));
        await this.#replacing;
      }
      await this.#cluster.clock.sleep(RETRY_MS);
    }
  }

  async #join(spare: Machine): Promise<void> {
    spare.isSpare = false;
    const peerUrl = `http://${spare.name}-${++this.#generation}:2380`;
    const request = { peerURLs: [peerUrl], isLearner: true };
    await this.#ask("Cluster/MemberAdd", api.MemberAddRequest, request);
    // The reply may have been lost. The member list shows whether the machine was added.
    const members = await this.#listSoon();
    const self = members?.find(({ peerUrls }) => peerUrls.includes(peerUrl));
    if (members === undefined || self === undefined) {
      spare.isSpare = true;
      return;
    }
    const { clusterId } = this.#cluster.founding.ids;
    spare.join({
      ids: { memberId: self.id, clusterId },
      members,
      isFounder: false,
      hasServed: false,
    });
    if (spare === this.#cluster.replica) return;
    const until = this.#cluster.clock.now + TRY_MS;
    while (this.#cluster.clock.now < until && !this.#isOver) {
      await this.#cluster.clock.sleep(this.#random.below(2 * RETRY_MS));
      if ((await this.#promote(self.id)).code === 0) return;
    }
  }

  async #replace(machine: Machine): Promise<void> {
    // A replica needs no promotion.
    while (machine !== this.#cluster.replica || machine.memberId === undefined) {
      await this.#cluster.clock.sleep(RETRY_MS);
      const members = await this.#list();
      if (members === undefined) continue;
      const retired = members.find(({ id }) => this.#machineOf(id) === undefined);
      const self = members.find(({ id }) => id === machine.memberId);
      if (retired !== undefined) await this.#remove(retired.id);
      else if (self === undefined) await this.#join(machine);
      else if (self.isLearner) await this.#promote(self.id);
      else return this.#cluster.say("op", `has replaced ${machine.name}`);
    }
  }

  async #toggleLearner(): Promise<void> {
    const members = await this.#list();
    if (members === undefined) return;
    const learner = members.find(({ peerUrls }) => peerUrls[0]!.startsWith(ABSENT));
    const request = { peerURLs: [`${ABSENT}${++this.#generation}:2380`], isLearner: true };
    if (learner === undefined) await this.#ask("Cluster/MemberAdd", api.MemberAddRequest, request);
    else await this.#remove(learner.id);
  }

  /** Starts a downgrade, and cancels it some time later. */
  async #downgrade(): Promise<void> {
    await this.#askDowngrade({ action: ENABLE, version: "3.6" });
    await this.#cluster.clock.sleep(this.#random.below(6000));
    await this.#askDowngrade({ action: CANCEL, version: "" });
  }

  #askDowngrade(request: Init<api.DowngradeRequest>): Promise<Reply> {
    return this.#ask("Maintenance/Downgrade", api.DowngradeRequest, request);
  }

  async #leave(machine: Machine): Promise<void> {
    const { memberId } = machine;
    if (memberId !== undefined) await this.#remove(memberId);
  }

  async #update(machine: Machine): Promise<void> {
    const { memberId, name } = machine;
    if (memberId === undefined) return;
    const peerURLs = [`http://${name}-${++this.#generation}:2380`];
    await this.#ask("Cluster/MemberUpdate", api.MemberUpdateRequest, { ID: memberId, peerURLs });
  }

  async #move(to: Machine): Promise<void> {
    const { leader } = this.#cluster;
    const { memberId } = to;
    if (leader === undefined || memberId === undefined) return;
    const bytes = encodeMessage(api.MoveLeaderRequest, { targetID: memberId });
    const path = "/etcdserverpb.Maintenance/MoveLeader";
    const { code, message } = await this.#dialer.ask(leader.name, path, bytes, TIMEOUT_MS);
    this.#cluster.say("op", `asked ${leader.name} to let ${to.name} lead: ${code} ${message}`);
  }

  #promote(id: bigint): Promise<Reply> {
    // A follower can forward a token to the leader, but not the operator's certificate.
    const { leader } = this.#cluster;
    const at = leader?.life?.member?.state.auth.isEnabled ? leader : undefined;
    return this.#ask("Cluster/MemberPromote", api.MemberPromoteRequest, { ID: id }, at);
  }

  #remove(id: bigint): Promise<Reply> {
    return this.#ask("Cluster/MemberRemove", api.MemberRemoveRequest, { ID: id });
  }

  async #listSoon(): Promise<ClusterMember[] | undefined> {
    for (let tries = 0; tries < 10; tries++) {
      const members = await this.#list();
      if (members !== undefined) return members;
      await this.#cluster.clock.sleep(RETRY_MS);
    }
    return undefined;
  }

  async #list(): Promise<ClusterMember[] | undefined> {
    const { body } = await this.#ask("Cluster/MemberList", api.MemberListRequest, {
      linearizable: true,
    });
    if (body === undefined) return undefined;
    return decodeMessage(api.MemberListResponse, body).members.map((member) => ({
      id: member.ID,
      name: member.name,
      peerUrls: member.peerURLs,
      clientUrls: member.clientURLs,
      isLearner: member.isLearner,
    }));
  }

  /** Sends a request to `at`, or to a random member. The outcome may stay unknown. */
  async #ask<T>(method: string, schema: Schema<T>, request: Init<T>, at?: Machine): Promise<Reply> {
    const serving = this.#cluster.machines.filter(({ host }) => host !== undefined);
    const machine = at ?? serving[this.#random.below(Math.max(1, serving.length))];
    if (machine === undefined) return { code: 14, message: "nobody serves" };
    const bytes = encodeMessage(schema, request);
    const path = `/etcdserverpb.${method}`;
    const reply = await this.#dialer.ask(machine.name, path, bytes, TIMEOUT_MS);
    const what = JSON.stringify(request, (_key, value: unknown) =>
      typeof value === "bigint" ? value.toString(16) : value,
    );
    const { code, message } = reply;
    this.#cluster.say("op", `asked ${machine.name} ${method} ${what}: ${code} ${message}`);
    return code === 0 ? reply : { code, message };
  }
}
