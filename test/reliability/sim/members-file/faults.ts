/** What goes wrong in a run, and what the operator does. */
import { ANSWER_MS } from "../../../../src/server/members-file/observer.ts";
import type { MemberRole } from "../../../../src/state/cluster/index.ts";
import { listText } from "../../../../src/state/member-list/list.ts";
import {
  type Line,
  lineOf,
  type MemberList,
  parseList,
} from "../../../../src/state/member-list/index.ts";
import { type Mistake, MISTAKES, takeOver } from "./mistakes.ts";
import { type Operation, OPERATIONS } from "./operations.ts";
import { Pod, type Site } from "./pod.ts";

/** Most faults end within this time. */
export const FAULT_MS_MAX = 12_000;

const HOUR_MS = 3_600_000;

const NAMES = ["a", "b", "c", "d", "e", "f", "g"];

export const firstLines = (count: number): MemberList =>
  NAMES.slice(0, count).map((name) => ({ name, url: `http://${name}:2380` }));

export const withRole = ({ name, url }: Line, role: MemberRole | undefined): Line =>
  role === undefined ? { name, url } : { name, url, role };

/** Makes followers of some voters but the first, and adds up to two replicas. */
export function withRoles(voters: MemberList, world: Site["world"]): MemberList {
  return firstLines(voters.length + world.between(0, 2)).map((line, at) => {
    if (at >= voters.length) return withRole(line, "replica");
    return at > 0 && world.random.oneIn(2) ? withRole(line, "follower") : line;
  });
}

const newUrl = ({ world }: Site, name: string): string => `http://${name}${world.nowMs}:2380`;

const someMs = ({ world }: Site): number =>
  world.between(1, world.random.oneIn(2) ? 1000 : FAULT_MS_MAX);

function restart(pod: Pod, meanwhile = (): void => {}): void {
  pod.kill(pod.site.world.random.oneIn(3) ? "silent" : "closed");
  meanwhile();
  pod.startIn(someMs(pod.site));
}

export function destroy(pod: Pod): void {
  pod.kill();
  pod.note("is gone with its disk");
  pod.site.judge.mayLoseQuorum = true;
  pod.site.pods = pod.site.pods.filter((other) => other !== pod);
}

function replaceDisk(pod: Pod, disk: Pod["disk"], what: string): void {
  restart(pod, () => {
    pod.note(what);
    pod.site.judge.mayLoseQuorum = true;
    pod.disk = disk;
    pod.getsFile = true;
  });
}

/** Gives each pod the list after a time of its own, and starts the pods of new lines. */
function publish(site: Site, lines: readonly Line[]): void {
  const { world, judge } = site;
  const list = lines.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  if (list.every(({ role }) => role !== undefined)) list[0] = withRole(list[0]!, undefined);
  site.list = list;
  judge.noteRoles(list);
  judge.noteListChange();
  world.note(`the list is ${listText(list).replaceAll(/http:\/\/|:2380/g, "")}`);
  for (const line of list)
    if (!site.pods.some(({ name }) => name === line.name)) site.pods.push(new Pod(site, line));
  const stopsAtOnce = world.random.oneIn(2);
  for (const pod of site.pods) {
    world.after(someMs(site), () => (pod.list = site.list));
    const isListed = list.some(({ name }) => name === pod.name);
    if (!isListed) judge.doubted.add(pod.name);
    pod.isHeld = !isListed && (stopsAtOnce || pod.isHeld);
    if (pod.isHeld) pod.kill();
    else pod.startIn(someMs(site));
  }
}

/** The line of a name, with the URL at which its pod listens if it has one. */
const currentLine = (site: Site, name: string): Line => ({
  ...lineOf(site.list, name),
  name,
  url: site.pods.find((pod) => pod.name === name)?.url ?? newUrl(site, name),
});

/** Whether a member listens at a URL that the cluster has not taken yet. */
const isMoving = ({ pods, judge }: Site): boolean =>
  pods.some(({ disk, url }) =>
    judge.members.some(({ id, peerUrls }) => id === disk.claim?.id && peerUrls[0] !== url),
  );

/** A fault that changes the list. The operator lets a change of a URL finish first. */
const editing =
  (fault: (pod: Pod) => void) =>
  (pod: Pod): void => {
    if (!isMoving(pod.site)) fault(pod);
  };

const unusedName = ({ world, pods }: Site): string | undefined =>
  world.pick(NAMES.filter((name) => !pods.some((pod) => pod.name === name)));

const hasRun = ({ disk }: Pod): boolean => disk.log !== undefined && disk.claim?.isUsed === true;

/** A running member notices at its next tick, and a stopped one at its start. */
function damage(pod: Pod): void {
  const { world, judge, pods } = pod.site;
  const { log } = pod.disk;
  if (!hasRun(pod) || pod.disk.damage !== undefined) return;
  pod.note("is damaged");
  judge.mayLoseQuorum = true;
  const ids = world.random.oneIn(3) ? undefined : log;
  pod.disk = { ...pod.disk, damage: { part: "log", path: "-", reason: "-", ids } };
  pod.isDiskFull = world.random.oneIn(6);
  pod.clockMs += world.pick([0, 0, -HOUR_MS, HOUR_MS])!;
  const { server } = world.pick(pods)!;
  if (server?.log.clusterId === log!.clusterId) server.write(`alarm on ${log!.memberId}`);
}

/**
 * All other machines are lost, and the operator has a voter or a replica take over. The lost
 * machines boot again, most of them with their old data. A run has one takeover at most.
 */
function loseOthers(pod: Pod): void {
  const { site, name, disk } = pod;
  const { world, judge, pods, list } = site;
  const isMember = judge.members.some(({ id }) => id === disk.log?.memberId);
  const isListed = lineOf(list, name)?.url === pod.url;
  if (!isMember || !isListed || !hasRun(pod) || disk.damage || judge.replaced) return;
  if (lineOf(list, name)!.role === "replica") {
    publish(
      site,
      list.map((line) => (line.name === name ? withRole(line, undefined) : line)),
    );
  }
  for (const one of pods) {
    restart(one);
    if (one !== pod && world.random.oneIn(4)) Object.assign(one, { disk: {}, getsFile: true });
  }
  Object.assign(pod, { list: site.list, getsFile: true });
  takeOver(pod);
  judge.takesOver(pod.disk.log!);
  if (site.witness.expectedClusterId) site.witness = { expectedClusterId: judge.clusterId };
}

const copiedClaims = new WeakSet<object>();

/** Each fault gets a pod, which it may ignore. */
export const FAULTS = {
  crash: (pod) => restart(pod),
  "crash-all": ({ site }) => site.pods.forEach((pod) => restart(pod)),
  "crash-at-writes": ({ site }) => (site.crashesAtWrites = true),
  wipe: (pod) => replaceDisk(pod, {}, "is wiped"),
  "lose-log": (pod) =>
    replaceDisk(pod, { ...(pod.disk.claim && { claim: pod.disk.claim }) }, "loses its log"),
  damage,
  /** Two members of three, or the only one. Such a run cannot heal, so most of the tries pass. */
  "damage-majority": ({ site: { pods, world } }) => {
    if (world.random.oneIn(12)) pods.slice(0, Math.floor(pods.length / 2) + 1).forEach(damage);
  },
  /** A volume is made from an image of one on which an empty process has run. */
  clone: (pod) => {
    const empty = pod.site.pods.filter(({ disk }) => disk.log === undefined);
    const source = pod.site.world.pick(empty.filter(({ name }) => name !== pod.name));
    const claim = source?.disk.claim;
    if (claim?.founders.length !== 0 || claim.start || !empty.includes(pod)) return;
    // A copy of a copy could come back to the first name.
    if (copiedClaims.has(claim)) return;
    copiedClaims.add(claim);
    replaceDisk(pod, { claim }, `gets a copy of the disk of ${source!.name}`);
  },
  partition: ({ site }) => {
    const arrange = (sideOf: () => number): void => {
      for (const pod of site.pods) pod.side = sideOf();
      site.world.note(`the sides are ${site.pods.map(({ name, side }) => name + side)}`);
      site.judge.noteContacts();
    };
    arrange(() => Number(site.world.random.oneIn(3)));
    site.world.after(someMs(site), () => arrange(() => 0));
  },
  slow: (pod) => (pod.askMsMax = ANSWER_MS - 1),
  "move-leader": ({ server, site }) => {
    const to = site.world.pick(site.judge.members);
    if (to !== undefined) server?.node.transferLeader(to.id);
  },
  "stale-name": ({ site, url }) => {
    const { world, pods } = site;
    const wrong = world.random.oneIn(4) ? undefined : world.pick(pods);
    for (const pod of pods.filter(() => world.random.oneIn(2))) {
      pod.note(`finds ${wrong?.name ?? "nothing"} at ${url}`);
      pod.staleNames.set(url, wrong);
      world.after(someMs(site), () => pod.staleNames.delete(url));
    }
  },
  /** A second process with the name and the URL of one that still runs. */
  twin: (pod) => {
    const { site } = pod;
    if (site.pods.filter(({ name }) => name === pod.name).length > 1) return;
    site.judge.doubted.add(pod.name);
    const twin = new Pod(site, pod);
    site.pods.push(twin);
    twin.startIn(1);
    site.namesFlap = site.world.random.oneIn(2);
    if (site.namesFlap) return;
    for (const other of site.pods) {
      other.staleNames.set(pod.url, pod);
      site.world.after(someMs(site), () => other.staleNames.delete(pod.url));
    }
  },
  /** The file of one pod, always the same one, is read while it is written. */
  "half-written": ({ site }) => {
    const { world, list, pods } = site;
    const pod = pods.find(({ name }) => name === site.earlyReader);
    const text = `${listText(list)}\n`;
    const half = parseList(text.slice(0, world.random.below(text.length)));
    if (pod === undefined || typeof half === "string") return;
    pod.note(`reads ${half.length} lines, up to ${half.at(-1)!.url}`);
    site.judge.noteListChange();
    pod.list = half;
    world.after(someMs(site), () => (pod.list = site.list));
  },
  resize: editing(({ site }) => {
    const count = site.world.pick([1, 2, 3, 3, 4, 5].filter((one) => one !== site.list.length))!;
    const names = new Set([...site.list.map(({ name }) => name), ...NAMES]);
    publish(
      site,
      [...names].slice(0, count).map((name) => currentLine(site, name)),
    );
  }),
  /** A replica is added, or a line gets another role. With this fault, the first list has roles. */
  roles: editing(({ site, name }) => {
    const { world, list } = site;
    const added = world.random.oneIn(3) ? unusedName(site) : undefined;
    if (added !== undefined)
      return publish(site, [...list, withRole(currentLine(site, added), "replica")]);
    const role = world.pick([undefined, "follower", "replica"] as const);
    publish(
      site,
      list.map((line) => (line.name === name ? withRole(line, role) : line)),
    );
  }),
  /** A line gives way to that of a new pod, or of one that was listed before. */
  "replace-line": editing(({ site, name }) => {
    const { world, list } = site;
    const next = world.pick(NAMES.filter((one) => !list.some((line) => line.name === one)));
    if (list.length === 1 || next === undefined) return;
    publish(
      site,
      list.map((line) => (line.name === name ? currentLine(site, next) : line)),
    );
  }),
  /** A new pod with another name takes the place and the URL of one that is gone. */
  rename: editing((pod) => {
    const { site, url } = pod;
    const name = unusedName(site);
    const isOnly = site.pods.filter((other) => other.url === url).length === 1;
    if (name === undefined || !isOnly || !site.list.some((line) => line.url === url)) return;
    destroy(pod);
    publish(
      site,
      site.list.map((line) => (line.url === url ? { name, url } : line)),
    );
  }),
  /** A pod gets a new URL, and sometimes a new pod gets the old one. */
  "change-url": editing((pod) => {
    const { site, url } = pod;
    const name = site.world.random.oneIn(3) ? unusedName(site) : undefined;
    const isAlone = site.pods.filter((other) => other.name === pod.name).length === 1;
    if (!isAlone || !site.list.some((line) => line.url === url) || !site.judge.clusterId) return;
    restart(pod, () => (pod.url = newUrl(site, pod.name)));
    const lines = site.list.map((line) => currentLine(site, line.name));
    if (name !== undefined) site.judge.doubted.add(pod.name);
    publish(site, name === undefined ? lines : [...lines, { name, url }]);
  }),
  /** All machines get new addresses, so the stored URLs give no quorum. */
  "change-all-urls": editing(({ site }) => {
    const { pods, list, judge } = site;
    const isMember = ({ name }: Line): boolean => judge.members.some((one) => one.name === name);
    const counts = [pods.length, judge.members.length];
    if (counts.some((count) => count !== list.length) || !list.every(isMember)) return;
    for (const pod of pods) restart(pod, () => (pod.url = newUrl(site, pod.name)));
    publish(
      site,
      list.map(({ name }) => currentLine(site, name)),
    );
  }),
  "take-over": editing(loseOthers),
  /** A member that has run starts again, without the file if it had it and with it otherwise. */
  "toggle-file": (pod) => restart(pod, () => (pod.getsFile = !pod.getsFile || !hasRun(pod))),
} as const satisfies Record<string, (pod: Pod) => unknown>;

export type Fault = keyof typeof FAULTS | Mistake | Operation;

export const ALL_FAULTS = Object.keys({
  ...FAULTS,
  ...MISTAKES,
  ...OPERATIONS,
}) as readonly Fault[];
