/** Planned changes of a healed cluster of three or more, by a script that goes only by readiness. */
import { lineOf } from "../../../../src/state/member-list/index.ts";
import { Violation } from "../backup/world.ts";
import { listedPods } from "./mistakes.ts";
import type { Pod, Site } from "./pod.ts";

const READY_MS_MAX = 60_000;
/** Shorter than a message takes, so that the next step can come between any two. */
const POLL_MS = 5;

/** Lists the pods at their present URLs. A running pod may get the file seconds later. */
function relist(site: Site): void {
  const { world } = site;
  const pods = site.pods.filter(({ name }) => lineOf(site.list, name) !== undefined);
  site.list = site.list.map((line) => ({
    ...line,
    url: pods.find((pod) => pod.name === line.name)!.url,
  }));
  for (const pod of pods)
    world.after(pod.isRunning ? world.between(1, 5000) : 0, () => (pod.list = site.list));
}

/** Changes one voter after the other, and stops the next one as soon as the last one is ready. */
async function roll(site: Site, change: (pod: Pod) => void): Promise<void> {
  const { world } = site;
  const pods = listedPods(site);
  for (const pod of pods) {
    pod.kill();
    change(pod);
    relist(site);
    pod.startIn(world.between(1, 3000));
    const endMs = world.nowMs + READY_MS_MAX;
    while (pod.process?.isReady !== true) {
      if (world.nowMs > endMs) throw new Violation(`${pod.name} is not ready: ${pod.lastNote}`);
      await world.runUntil(world.nowMs + POLL_MS);
    }
    // A pod cannot know of peers that it is unable to ask.
    const asked = pods.filter((other) => other !== pod && pod.dial(other.url) !== undefined);
    const unlinked = asked.find(({ server }) => !pod.server!.linkedIds().includes(server!.id));
    if (unlinked !== undefined)
      throw new Violation(`${pod.name} is ready without a link with ${unlinked.name}`);
  }
}

export const OPERATIONS = {
  /** The replicas are down meanwhile, which must delay nothing, and must not cost them their place. */
  "roll-disks": (site) => {
    for (const pod of site.pods)
      if (lineOf(site.list, pod.name)?.role === "replica") pod.kill("silent");
    return roll(site, (pod) => (pod.disk = {}));
  },
  /**
   * TLS is turned on, and in half of the runs off again. The pods then keep their certificates, as
   * the manual says. Otherwise a leader and the last pod with TLS could not dial each other.
   */
  "roll-tls": async (site) => {
    await roll(site, (pod) => {
      pod.url = pod.url.replace("http:", "https:");
      pod.hasCertificate = true;
    });
    if (site.world.random.oneIn(2)) return;
    await site.world.runUntil(site.world.nowMs + site.world.between(1, 10_000));
    await roll(site, (pod) => (pod.url = pod.url.replace("https:", "http:")));
  },
  /** Two or more pods stop, and each gets the URL of the next. */
  "swap-urls": async (site) => {
    const pods = listedPods(site).slice(0, site.world.between(2, site.list.length));
    const urls = pods.map(({ url }) => url);
    for (const [at, pod] of pods.entries()) {
      pod.kill();
      pod.url = urls[(at + 1) % urls.length]!;
    }
    relist(site);
  },
} as const satisfies Record<string, (site: Site) => Promise<void>>;

export type Operation = keyof typeof OPERATIONS;

export const isOperation = (name: string): name is Operation => name in OPERATIONS;
