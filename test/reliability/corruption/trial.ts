/** One damage to one member, and what comes of it. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Prng } from "../../../src/common/base/index.ts";
import type { ClusterNode } from "../../lib/cluster/node.ts";
import { run } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { type Kind, remove } from "./damages.ts";
import type { Fixture } from "./fixture.ts";

/** How long a member runs on after a copy, a damage or a start, before it is judged. */
const RUN_MS = 1500;
const POLL_MS = 300;
const BACK_MS_MAX = 120_000;
/** etcd is started again this often, as by a service manager. A process of quord must not end. */
const RESTARTS_MAX = 2;

export interface Trial {
  readonly kind: Kind;
  readonly isRunning: boolean;
  readonly random: Prng;
}

/** "harmless" means that the member serves the right values under its old id, after a restart. */
export type Outcome = "harmless" | "replaced" | "wrong answer" | "stays down" | "false alarm";

export async function runTrial(fixture: Fixture, trial: Trial): Promise<Outcome> {
  const { kind, isRunning, random } = trial;
  const { nodes } = fixture.cluster;
  const victim = nodes[random.below(nodes.length)]!;
  const others = nodes.filter((node) => node !== victim);
  const [id, ...otherIds] = await Promise.all([victim, ...others].map(idOf));
  const target = { dir: victim.dir, copy: join(fixture.home, "copy"), random };
  const isKilled = random.oneIn(2);
  if (kind.needsCopy) await copyAndRunOn(victim, target.copy);
  let outcome: Outcome = "harmless";
  if (isRunning) {
    kind.apply(target);
    outcome = await outcomeAt(victim, id!, fixture);
  }
  // A start meets damage that nothing has read so far, so that no later trial inherits it.
  if (outcome === "harmless") {
    await (isKilled ? victim.kill() : victim.stop());
    if (!isRunning) kind.apply(target);
    // An older copy that votes while the leader is down is known to stay undetected.
    await Promise.all(others.map((node) => node.serving()));
    victim.start(victim.program);
    outcome = await outcomeAt(victim, id!, fixture);
  }
  if (outcome === "replaced" && kind.isHarmless) return "false alarm";
  if (outcome === "replaced") forgetRepair(victim);
  const idsNow = await Promise.all(others.map(idOf));
  return idsNow.join() === otherIds.join() ? outcome : "false alarm";
}

async function copyAndRunOn(node: ClusterNode, copy: string): Promise<void> {
  remove(copy);
  node.pause();
  const { code, stderr } = await run("cp", ["-a", "--sparse=always", node.dir, copy]);
  node.resume();
  if (code !== 0) throw new Error(stderr);
  await sleep(RUN_MS);
}

/** Reads at the member until it answers as a voter. A learner refuses these reads. */
async function outcomeAt(node: ClusterNode, oldId: bigint, fixture: Fixture): Promise<Outcome> {
  const begun = performance.now();
  for (let restarts = 0; performance.now() - begun < BACK_MS_MAX; await sleep(POLL_MS)) {
    if (!node.isRunning) {
      if (node.program === "quord" || ++restarts > RESTARTS_MAX) break;
      node.start(node.program);
    }
    const answer = await fixture.read(node);
    if (answer === "wrong") return "wrong answer";
    node.isServing = answer === "right";
    if (!node.isServing || performance.now() - begun < RUN_MS) continue;
    const id = (await node.status())?.header?.memberId;
    if (id !== undefined) return id === oldId ? "harmless" : "replaced";
  }
  return "stays down";
}

/** A second repair within a day waits for a person. This stands in for the passing of that day. */
function forgetRepair({ dir }: ClusterNode): void {
  const aside = readdirSync(dir).filter((name) => name.startsWith("member.damaged-"));
  for (const name of aside) remove(join(dir, name));
}

function idOf(node: ClusterNode): Promise<bigint> {
  return eventually(async () => {
    const status = await node.status(10_000);
    if (status === undefined) throw new Error(`${node.name} is not damaged, but does not answer`);
    return status.header!.memberId;
  });
}
