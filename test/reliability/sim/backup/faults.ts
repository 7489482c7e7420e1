import { createHash } from "node:crypto";
import { keyOf } from "../../../../src/storage/archive/keys.ts";
import type { Member } from "./cluster.ts";
import { DELAY_MS_MAX } from "./process.ts";
import type { Run } from "./run.ts";
import type { StoreMode, Stored } from "./store.ts";
import { shareDestination } from "./stranger.ts";
import { World } from "./world.ts";

const MINUTE_MS = 60_000;

export const numberedKey = (number: number) =>
  keyOf(createHash("sha256").update(`${number}`).digest());

/** Each fault ends by itself within two minutes, except that a clock may stay wrong. */
export const FAULTS = {
  lose: (run: Run) => harm(run, () => undefined),
  cut: (run: Run) =>
    harm(run, ({ bytes, ...rest }) => ({
      ...rest,
      bytes: bytes.subarray(0, run.world.random.oneIn(2) ? 0 : bytes.length >> 1),
      harm: { kind: "cut", atMs: run.world.nowMs },
    })),
  archive: (run: Run) =>
    harm(run, (stored) => ({ ...stored, harm: { kind: "archived", atMs: run.world.nowMs } })),
  rot({ store, world, judge }: Run) {
    const [name, stored] = [...store.objects].findLast(([n]) => n.endsWith(".snapshot")) ?? [];
    if (name === undefined || stored!.harm !== undefined) return;
    judge.hasRotted = true;
    const bytes = stored!.bytes.map((byte, at) => (at === 50 ? ~byte : byte));
    store.objects.set(name, { ...stored!, bytes, harm: { kind: "rot", atMs: world.nowMs } });
  },
  empty({ store, judge, drills }: Run) {
    store.objects.clear();
    drills.forget();
    judge.harmed("all");
  },
  replace({ store, judge, drills, world }: Run) {
    const copyMs = world.nowMs - world.between(MINUTE_MS, 5 * MINUTE_MS);
    for (const [name, { trueMs }] of store.objects) if (trueMs > copyMs) store.objects.delete(name);
    drills.forget();
    judge.harmed("all");
  },
  away: (run: Run) => setStoreMode(run, "away"),
  full: (run: Run) => setStoreMode(run, "full"),
  hide: (run: Run) => setStoreMode(run, "hiding"),
  confirm: (run: Run) => setStoreMode(run, "confirming"),
  forget: (run: Run) => setStoreMode(run, "forgetting"),
  drop: (run: Run) => setStoreMode(run, "dropping"),
  page: (run: Run) => setStoreMode(run, "proxied"),
  delay({ env, world }: Run) {
    env.delayMs = world.between(1000, DELAY_MS_MAX);
    later(world, () => (env.delayMs = 50));
  },
  hang({ env, world }: Run) {
    env.hangsUntilMs = world.nowMs + world.between(10_000, 2 * MINUTE_MS);
  },
  kill({ env, world }: Run) {
    env.killOneIn = world.between(3, 30);
    later(world, () => (env.killOneIn = 0));
  },
  stop: ({ service }: Run) => service.step({ kind: "stop" }),
  "by-hand": (run: Run) => run.byHand(),
  key({ env, judge, service, world }: Run) {
    const keys = [numberedKey(env.archive.keys.length), ...env.archive.keys];
    env.archive = { ...env.archive, keys };
    judge.keyChangedMs = world.nowMs;
    if (world.random.oneIn(3)) service.end("killed");
    else service.changeKeys(keys);
  },
  member({ cluster, world }: Run) {
    const member = world.pick(cluster.members)!;
    restart(member, member.program);
    member.isUp = false;
    cluster.elect();
    later(world, () => (member.isUp = true));
  },
  program({ cluster, world }: Run) {
    const program = world.pick(["quord", "etcd"] as const)!;
    for (const member of cluster.members) if (!world.random.oneIn(4)) restart(member, program);
  },
  gap({ cluster }: Run) {
    for (let puts = 0; puts < 3; puts++) cluster.put();
    for (const member of cluster.members) member.firstIndex = cluster.latest.index + 1;
    cluster.put();
  },
  restore: ({ cluster }: Run) => cluster.begin("restore"),
  drill: ({ drills }: Run) => drills.fromCopy().then(() => drills.begin()),
  /** Two unrelated servers share a destination, beside the run's own cluster and store. */
  stranger({ world, env }: Run) {
    const beside = new World(world.random.next());
    return shareDestination(beside, env.archive.keys).finally(() =>
      world.lines.push(...beside.lines),
    );
  },
  "lost-disk"({ cluster, judge }: Run) {
    cluster.begin("lost-disk");
    judge.mayAsk = true;
  },
  /**
   * Makes the run's one faulty clock wrong. The leader and the backup may share that clock, as on
   * one machine.
   */
  clock({ world, judge, wrongClocks }: Run) {
    const set = (ms: number): void => wrongClocks.forEach((clock) => (world.errorsMs[clock] = ms));
    if (world.errorsMs[wrongClocks[0]!] !== 0) return;
    judge.mayAsk = judge.wasClockWrong = true;
    set(world.pick([-60, -3, 3, 60, 600])! * MINUTE_MS);
    if (world.random.oneIn(2)) later(world, () => set(0));
  },
} satisfies Record<string, (run: Run) => unknown>;

export type Fault = keyof typeof FAULTS;

function later(world: World, work: () => unknown): void {
  world.after(world.between(5_000, 2 * MINUTE_MS), work);
}

function restart(member: Member, program: Member["program"]): void {
  member.program = program;
  member.starts++;
}

function setStoreMode({ store, world }: Run, mode: StoreMode): void {
  store.mode = mode;
  later(world, () => (store.mode = "well"));
}

/** Damages or deletes an object, mostly one that a restore of the latest state needs. */
function harm({ store, world, judge }: Run, change: (stored: Stored) => Stored | undefined): void {
  const names = [...store.objects.keys()].filter((name) => /\.(log|snapshot)$/.test(name));
  const newest = names.findLastIndex((name) => name.endsWith(".snapshot"));
  const name = world.pick([names[newest], world.pick(names.slice(newest)), world.pick(names)]);
  if (name === undefined) return;
  world.note(`harm to ${name}`);
  const changed = change(store.objects.get(name)!);
  if (changed === undefined) store.objects.delete(name);
  else store.objects.set(name, changed);
  judge.harmed("some");
}
