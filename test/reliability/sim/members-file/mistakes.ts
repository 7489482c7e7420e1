/**
 * Mistakes by which a person makes a second copy or a second history. Each begins on a healed
 * cluster of three or more, checks who serves, and ends with the person's correction.
 */
import { type Line, lineOf } from "../../../../src/state/member-list/index.ts";
import { Violation } from "../backup/world.ts";
import { copyOf } from "./log.ts";
import { Pod, type Site } from "./pod.ts";

/** Members that can reach each other have settled a conflict after this time. */
export const SETTLE_MS = 25_000;

const pass = ({ world }: Site, ms: number): Promise<unknown> => world.runUntil(world.nowMs + ms);

/** The pods of the listed voters. */
export const listedPods = ({ pods, list }: Site): Pod[] =>
  pods.filter((pod) => list.some(({ name, role }) => name === pod.name && role !== "replica"));

/** Starts the pods within seconds of each other, if `isCutOff` each among silent peers at first. */
async function start(site: Site, pods: readonly Pod[], { isCutOff = false } = {}): Promise<void> {
  const spreadMs = site.world.pick([10, 5000])!;
  for (const [at, pod] of pods.entries()) {
    if (isCutOff) pod.side = at + 1;
    pod.startIn(site.world.between(1, spreadMs));
  }
  if (isCutOff) await pass(site, 15_000);
  for (const pod of pods) pod.side = 0;
  site.judge.noteContacts();
  await pass(site, SETTLE_MS);
}

/** Only `odd` stands by, and it goes on doing so while all others are down. */
async function expectStandby(odd: Pod): Promise<void> {
  const { site } = odd;
  const others = listedPods(site).filter((pod) => pod !== odd);
  const stopped = others.find(({ server }) => server === undefined);
  if (stopped !== undefined) throw new Violation(`${stopped.name} stops because of ${odd.name}`);
  if (odd.server !== undefined) throw new Violation(`${odd.name} serves beside the majority`);
  for (const pod of others) pod.kill();
  await pass(site, SETTLE_MS);
  if (odd.server !== undefined) throw new Violation(`${odd.name} serves after the others stop`);
  odd.kill();
}

/** The pod gets a cluster of its own, as from a restore without the list of members. */
function restoreAlone(
  pod: Pod,
  id: bigint,
  { name, url }: Line = { name: "default", url: "-" },
): void {
  // The ids differ, or the removal of this member would look like a takeover from its cluster.
  const ids = { memberId: id, clusterId: id << 16n };
  const members = [{ id, name, peerUrls: [url], clientUrls: [], isLearner: false }];
  const log = {
    ...ids,
    roster: { members, removedIds: [] },
    isStray: true,
  };
  const claim = { id, founders: [], start: { ids, members, isFounder: true, hasServed: false } };
  pod.kill();
  pod.note("is restored alone");
  pod.disk = { claim, log };
}

/** The pod gets what `quordutl takeover` leaves. Its file may go on listing the old members. */
export function takeOver(pod: Pod): void {
  const { name, url, site } = pod;
  const replacedId = pod.disk.log!.clusterId;
  restoreAlone(pod, site.judge.drawId(), { name, url });
  const log = pod.disk.log!;
  log.replacedId = replacedId;
  log.roster = { ...log.roster!, removedIds: [replacedId] };
  if (site.world.random.oneIn(2)) pod.list = [{ name, url }];
}

export const MISTAKES = {
  /** A replica takes over beside its cluster, in which a voter then loses its disk. */
  drill: async (pod) => {
    const { site } = pod;
    const replica = site.pods.find(({ name }) => lineOf(site.list, name)?.role === "replica");
    if (replica === undefined) return;
    const voters = listedPods(site);
    takeOver(replica);
    await start(site, [replica]);
    for (const one of site.world.pick([[pod], voters])!) one.kill();
    pod.disk = {};
    await start(site, [pod]);
    await start(site, voters);
    if (pod.disk.log?.clusterId !== site.judge.clusterId || !pod.process?.isReady)
      throw new Violation(`the drill on ${replica.name} keeps ${pod.name} from its cluster`);
    replica.kill();
    replica.disk = {};
  },
  "force-flag": async (pod) => {
    const { site } = pod;
    const peers = site.world.pick(["up", "cut off", "down", "too few"] as const);
    const others = listedPods(site).filter((other) => other !== pod);
    // Replicas go down, too. While the old voters are silent, they would join the forced member.
    const down =
      peers === "down"
        ? site.pods.filter((other) => other !== pod)
        : peers === "too few"
          ? others.slice(Math.ceil(others.length / 2))
          : [];
    for (const one of [pod, ...down]) one.kill();
    pod.note(`has --force-new-cluster, and its peers are ${peers}`);
    pod.isForced = true;
    await start(site, [pod], { isCutOff: peers === "cut off" });
    pod.isForced = false;
    if (pod.disk.log!.isStray && (peers === "up" || peers === "too few"))
      throw new Violation(`${pod.name} forces a new cluster although a majority is up`);
    if (peers === "too few") return;
    await start(site, down);
    await expectStandby(pod);
    if (pod.disk.log!.isStray) pod.disk = {};
  },
  /** The copy has a new line, or the old name and a file of its own. The judge sees it if it runs. */
  "clone-machine": async (pod) => {
    const { site } = pod;
    const { list, world } = site;
    const line = { name: world.pick([pod.name, "z"])!, url: "http://clone:2380" };
    const clone = new Pod(site, line);
    clone.disk = { ...pod.disk, log: copyOf(pod.disk.log!) };
    clone.list = [...list.filter(({ name }) => name !== line.name), line];
    site.pods.push(clone);
    clone.note(`is a clone of ${pod.name}`);
    if (line.name !== pod.name) {
      for (const one of site.pods) one.list = clone.list;
      if (world.random.oneIn(2)) pod.kill();
    }
    await start(site, [clone, pod]);
    await expectStandby(clone);
    site.pods = site.pods.filter((other) => other !== clone);
  },
  "restore-one": async (pod) => {
    const { site } = pod;
    const isCutOff = site.world.random.oneIn(2);
    restoreAlone(pod, site.judge.drawId());
    await start(site, [pod], { isCutOff });
    if (!isCutOff && pod.disk.log!.files !== undefined)
      throw new Violation(`${pod.name} has started beside the majority`);
    await expectStandby(pod);
    pod.disk = {};
  },
  /** All get the same ids, or each gets its own. */
  "restore-each": async ({ site }) => {
    const { world, judge } = site;
    const pods = listedPods(site);
    const disks = pods.map(({ disk }) => disk);
    const sharedId = world.random.oneIn(2) ? judge.drawId() : undefined;
    for (const pod of pods) restoreAlone(pod, sharedId ?? judge.drawId());
    await start(site, pods, { isCutOff: world.random.oneIn(2) });
    const count = pods.filter(({ server }) => server !== undefined).length;
    if (count > 1) throw new Violation(`${count} separate restores serve`);
    for (const [at, pod] of pods.entries()) {
      pod.kill();
      pod.disk = disks[at]!;
    }
  },
} as const satisfies Record<string, (pod: Pod) => Promise<void>>;

export type Mistake = keyof typeof MISTAKES;

export const isMistake = (name: string): name is Mistake => name in MISTAKES;

export async function makeMistake(site: Site, mistake: Mistake): Promise<void> {
  await MISTAKES[mistake](site.world.pick(listedPods(site))!);
}
