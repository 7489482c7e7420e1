import { MESSAGE_TYPE } from "../../../../src/wire/proto/index.ts";
import type { Damages } from "../damage/damages.ts";
import { isDamage } from "../damage/plan.ts";
import { PeerProxy } from "../late/proxy.ts";
import { refusePeers } from "../late/refusal.ts";
import { suspendLeader } from "../late/suspension.ts";
import { endOf } from "../progress/plan.ts";
import { type Load, perform } from "./client.ts";
import { Dialer } from "./dialer.ts";
import { GOOD_NETWORK } from "./network.ts";
import type { Fault, Place, Who } from "./plan.ts";
import type { Operator } from "./operator.ts";
import type { Cluster } from "./cluster.ts";
import type { Machine } from "./machine.ts";

/** File calls that change a file. */
const CALLS: Readonly<Record<Place | "damaged", RegExp>> = {
  wal: /^(write|sync|rename|truncate) .*\/wal\//,
  db: /^(write|sync|truncate) .*db\b/,
  snap: /^(write|sync|rename|unlink|create) .*(\.snap|snap\/tmp)/,
  damaged: /^create .*\/damaged\b/,
};

/** Half of the crashes in a commit wait for this. */
const DB_SYNC = /^sync .*db\b/;

const HUNG_CALLS = { ...CALLS, all: /^(write|sync|rename|truncate|unlink|create) /, reads: /^/ };

/** What a slow link adds to each message. It is more than an election timeout. */
const SLOW_LINK_MS = 800;

/** After a deposal: how late the new leader's messages are, and the timeout of each request. */
const PROBE = { lagMs: 40, timeoutMs: 300 };

/** Time between two changes of a flapping link. */
const FLAP_MS = 150;
/** Factor by which a slow disk is slower. */
const SLOW = 40;

/**
 * Causes the faults of a plan. `stop` repairs all but pauses and calls that hang, which end
 * by themselves.
 */
export class Faults {
  readonly #cluster: Cluster;
  readonly #load: Load;
  readonly #operator: Operator;
  readonly #damages: Damages;
  /** Functions that end the current faults. */
  readonly #ends = new Set<() => void>();
  #isOver = false;

  constructor(cluster: Cluster, load: Load, operator: Operator, damages: Damages) {
    this.#damages = damages;
    this.#cluster = cluster;
    this.#operator = operator;
    this.#load = load;
    const { plan, network, clock } = cluster;
    if (plan.conditions.hasProxy) network.proxy = new PeerProxy(clock, plan.seed ^ 0x9e1d);
    for (const fault of plan.faults) {
      clock.at(fault.at, () => {
        if (!this.#isOver) this.#begin(fault);
      });
    }
  }

  stop(): void {
    this.#isOver = true;
    for (const end of this.#ends) end();
    this.#ends.clear();
    const { network } = this.#cluster;
    network.mendAll();
    network.conditions = GOOD_NETWORK;
    network.proxy?.flush();
    network.proxy = undefined;
  }

  #begin(fault: Fault): void {
    const { at: _at, ms, kind, ...rest } = fault;
    this.#cluster.say("***", `${kind} ${JSON.stringify(rest)} for ${ms} ms`);
    const machine = "who" in fault ? this.#find(fault.who).name : undefined;
    // Only `Damages` knows whom a damage hits, and for how long.
    if (!isDamage(kind))
      this.#cluster.health.add({ fault, machine, from: fault.at, until: endOf(fault) });
    this.#cause(fault);
  }

  #cause(fault: Fault): void {
    const { ms } = fault;
    switch (fault.kind) {
      case "kill":
        return this.#find(fault.who).crash("killed", ms);
      case "power":
        return this.#find(fault.who).crash("power lost", ms);
      case "crashAt":
        return this.#crashAt(fault);
      case "powerAtAck":
        return this.#cutPowerAtAck(this.#find(fault.who), ms);
      case "powerOfAll":
        for (const machine of this.#cluster.machines) machine.crash("power lost", ms);
        return;
      case "stop":
        return this.#find(fault.who).stop(ms);
      case "pause":
        return this.#find(fault.who).clock.freeze(ms, fault.clock);
      case "depose":
        return void this.#depose(fault);
      case "refuse":
        return void refusePeers(this.#cluster, this.#load, fault);
      case "suspend":
        return void suspendLeader(this.#cluster, this.#load, fault);
      case "pauseOfAll":
        for (const { clock } of this.#cluster.machines) clock.freeze(ms, "goes");
        return;
      case "hungDisk":
      case "hungDisks":
      case "slowDisks":
      case "slowLog":
        return this.#delayDisks(fault);
      case "longEntries":
        return this.#prolongEntries(this.#find(fault.who), ms);
      case "lostEntries":
        return this.#loseEntries(fault);
      case "hungLinks":
      case "slowLinks":
        return this.#delayLinks(fault);
      case "wallJump":
        this.#find(fault.who).wallOffset += fault.by;
        return;
      case "drift":
        return this.#drift(fault);
      case "defragment":
        return this.#cluster.defragment(this.#find(fault.who));
      case "join":
      case "downgrade":
        return this.#operator[fault.kind]();
      case "leave":
      case "update":
      case "move":
        return this.#operator[fault.kind](this.#find(fault.who));
      case "diskFull":
      case "slowDisk":
      case "diskError":
        return this.#spoilDisk(fault);
      case "flippedBit":
      case "zeroedBlock":
      case "lostWrite":
      case "misdirectedWrite":
      case "alteredValue":
      case "strayRole":
      case "earlierDisk":
        return this.#damages.cause(fault, this.#find(fault.who));
      default:
        return this.#spoilNetwork(fault);
    }
  }

  #find(who: Who): Machine {
    const { leader, machines } = this.#cluster;
    return (who === "leader" ? leader : machines[who]) ?? machines[0]!;
  }

  #until(ms: number, end: () => void): void {
    this.#ends.add(end);
    this.#cluster.clock.after(ms, () => {
      if (this.#ends.delete(end)) end();
    });
  }

  /**
   * Cuts the leader off and stops its clock, so that it still leads by its own account after the
   * others have elected another. The reader stays on its side, unless the election needs it. Then
   * a client writes at the new leader, and reads at the reader before that can know of the commit.
   */
  async #depose({ who, at, ms }: Fault & { kind: "depose" }): Promise<void> {
    const cluster = this.#cluster;
    const { leader: old, members, replica, network } = cluster;
    if (old === undefined) return;
    const others = members.filter((machine) => machine !== old);
    const chosen = this.#find(who) === old ? others.at(-1) : this.#find(who);
    const isSpared = chosen === replica || others.filter((one) => one !== replica).length > 3;
    const side = chosen !== undefined && isSpared ? [old, chosen] : [old];
    const rest = others.filter((machine) => !side.includes(machine));
    const mends = new Map(rest.map((machine) => [machine, this.#separate(machine, side)]));
    for (const { clock } of side) clock.freeze(ms, "stands");
    await cluster.clock.sleep(ms);
    const { leader } = cluster;
    const reader = side[1] ?? rest.find((machine) => machine !== leader);
    if (leader !== undefined && reader !== undefined && !this.#isOver) {
      const [dialer, key] = [new Dialer("probe", cluster), "k/0"];
      network.lags.set(leader.name, { leastMs: PROBE.lagMs, until: 0 });
      const put = { kind: "put", key, value: `probe-${at}` } as const;
      await perform(this.#load, dialer, leader.name, put, PROBE.timeoutMs);
      mends.get(reader)?.();
      await perform(this.#load, dialer, reader.name, { kind: "range", key }, PROBE.timeoutMs);
      network.lags.delete(leader.name);
    }
    for (const mend of mends.values()) mend();
  }

  /** Cuts the links between a machine and others. The result mends them, at its first call. */
  #separate({ name }: Machine, others: readonly Machine[]): () => void {
    const { network } = this.#cluster;
    const ways = others.flatMap((one) => [[name, one.name] as const, [one.name, name] as const]);
    for (const [from, to] of ways) network.cut(from, to);
    return () => {
      for (const [from, to] of ways.splice(0)) network.mend(from, to);
    };
  }

  #drift({ who, rate, ms }: Fault & { kind: "drift" }): void {
    const { clock } = this.#find(who);
    clock.setRate(rate);
    this.#until(ms, () => clock.setRate(1));
  }

  #spoilDisk(fault: Fault & { kind: "diskFull" | "slowDisk" | "diskError" }): void {
    const { life } = this.#find(fault.who);
    if (life === undefined) return;
    if (fault.kind === "diskError") {
      life.disk.failNext(fault.of === "wal" ? /^(write|sync) .*\.wal\b/ : /^(write|sync) .*db\b/);
    } else if (fault.kind === "diskFull") {
      life.disk.isFull = true;
      this.#until(fault.ms, () => {
        life.disk.isFull = false;
      });
    } else {
      life.time.diskFactor = SLOW;
      this.#until(fault.ms, () => {
        life.time.diskFactor = 1;
      });
    }
  }

  #delayDisks(fault: Fault & { kind: "hungDisk" | "hungDisks" | "slowDisks" | "slowLog" }): void {
    const files = "of" in fault ? fault.of : "all";
    const of = HUNG_CALLS[fault.kind === "slowLog" ? "wal" : files];
    for (const { life } of "who" in fault ? [this.#find(fault.who)] : this.#cluster.machines) {
      if (life === undefined) continue;
      const { time } = life;
      time.diskDelay =
        "callMs" in fault
          ? { of, leastMs: fault.callMs, until: -Infinity }
          : { of, leastMs: 0, until: fault.at + fault.ms };
      this.#until(fault.ms, () => (time.diskDelay = undefined));
    }
  }

  #crashAt({ who, of, at, isKill, ms }: Fault & { kind: "crashAt" }): void {
    const call = of === "db" && at % 2 === 0 ? DB_SYNC : CALLS[of];
    this.#find(who).crashAt(call, isKill ? "killed" : "power lost", ms);
  }

  #cutPowerAtAck(machine: Machine, ms: number): void {
    const { life } = machine;
    if (life?.member === undefined) return;
    const { lastIndex } = life.member.raftLog;
    life.onSent = ({ type, reject, index }) => {
      if (type !== MESSAGE_TYPE.appResp || reject || index <= lastIndex || this.#isOver) return;
      life.time.after(0, () => machine.crash("power lost", ms));
    };
  }

  #prolongEntries(machine: Machine, ms: number): void {
    machine.hasLongEntries = true;
    this.#until(ms, () => (machine.hasLongEntries = false));
  }

  #loseEntries({ who, ms }: Fault & { kind: "lostEntries" }): void {
    const { losingEntries } = this.#cluster.network;
    const { name } = this.#find(who);
    losingEntries.add(name);
    this.#until(ms, () => losingEntries.delete(name));
  }

  #delayLinks({ kind, who, at, ms }: Fault & { kind: "hungLinks" | "slowLinks" }): void {
    const { lags } = this.#cluster.network;
    const { name } = this.#find(who);
    const isHung = kind === "hungLinks";
    lags.set(name, isHung ? { leastMs: 0, until: at + ms } : { leastMs: SLOW_LINK_MS, until: 0 });
    this.#until(ms, () => lags.delete(name));
  }

  #spoilNetwork(fault: Fault): void {
    const { network } = this.#cluster;
    const ways = this.#waysCutBy(fault);
    if (ways.length > 0) {
      for (const [from, to] of ways) network.cut(from, to);
      if (fault.kind === "flap") this.#flap(ways, fault.ms);
      else {
        this.#until(fault.ms, () => {
          for (const [from, to] of ways) network.mend(from, to);
        });
      }
    }
    if (fault.kind !== "storm") return;
    network.conditions = fault.conditions;
    this.#until(fault.ms, () => {
      network.conditions = this.#cluster.plan.conditions;
    });
  }

  #flap(ways: readonly (readonly [string, string])[], msLeft: number): void {
    const { network, clock } = this.#cluster;
    clock.after(FLAP_MS, () => {
      if (this.#isOver) return;
      for (const [from, to] of ways) network.mend(from, to);
      if (msLeft < 2 * FLAP_MS) return;
      clock.after(FLAP_MS, () => {
        if (this.#isOver) return;
        for (const [from, to] of ways) network.cut(from, to);
        this.#flap(ways, msLeft - 2 * FLAP_MS);
      });
    });
  }

  #waysCutBy(fault: Fault): (readonly [string, string])[] {
    const names = this.#cluster.machines.map(({ name }) => name);
    switch (fault.kind) {
      case "isolate":
      case "flap": {
        const { name } = this.#find(fault.who);
        const others = names.filter((other) => other !== name);
        const ways = fault.kind === "flap" ? "both" : fault.ways;
        const into = others.map((other) => [other, name] as const);
        const out = others.map((other) => [name, other] as const);
        return ways === "in" ? into : ways === "out" ? out : [...into, ...out];
      }
      case "split": {
        const [left, right] = [names.slice(0, fault.first), names.slice(fault.first)];
        return left.flatMap((a) => right.flatMap((b) => [[a, b] as const, [b, a] as const]));
      }
      case "cut": {
        const [from, to] = [this.#find(fault.from).name, this.#find(fault.to).name];
        return from === to ? [] : [[from, to]];
      }
      case "clientsCut": {
        const { name } = this.#find(fault.who);
        const clients = ["c", "w"].flatMap((kind) => [1, 2, 3, 4, 5].map((n) => `${kind}${n}`));
        return clients.flatMap((client) => [[client, name] as const, [name, client] as const]);
      }
      default:
        return [];
    }
  }
}
