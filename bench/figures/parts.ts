/** How each part of the published figures is measured. `pages/sections.ts` says it in words. */
import { reporters } from "../followers/reporters.ts";
import { followers } from "../followers/ways.ts";
import { emptyMember, firstStart, idleMembers } from "./at-rest.ts";
import {
  alone,
  besideConsul,
  besideEtcd,
  type Part,
  withEtcdAtOnce,
  withEtcdOnVolumes,
} from "./compare.ts";
import { dnsOfConsul, dnsOfQuord } from "./consul/dns.ts";
import { keysOfConsul, keysOfQuord } from "./consul/keys.ts";
import { eventLoop } from "./event-loop.ts";
import { everyday } from "./everyday.ts";
import type { LoadName } from "./labels.ts";
import { largePuts } from "./large-puts.ts";
import { littleCpu } from "./little-cpu.ts";
import { millionKeys } from "./million.ts";
import { objects } from "./objects.ts";
import type { PartName } from "./pages/sections.ts";
import { production } from "./production.ts";
import { LARGE_USED_STORE, reboot, USED_STORE } from "./reboot.ts";
import { largeStore } from "./size/measure.ts";
import { slowReads } from "./slow-reads.ts";
import { oneMember, threeMembers } from "./small-values.ts";
import { cheapDisks, loneClient, warmMembers } from "./warm.ts";
import { manyWatchers } from "./watchers.ts";

const WRITES: readonly LoadName[] = ["create", "update", "catch-up"];
const ALL_LOADS: readonly LoadName[] = [
  ...WRITES,
  "get",
  "list-namespaces",
  "list-500",
  "list-10000",
  "list-json",
  "snapshot",
  "hash",
  "put-large",
  "get-large",
  "txns",
  "put-alone",
  "renew",
  "connect-grpc",
  "connect-json",
  "clear",
];

const once = (part: Part): Part => ({ ...part, rounds: 1 });

/** The parts run in this order. The large store comes last, because it leaves the disk busy. */
export const PARTS: Readonly<Record<PartName, Part>> = {
  one: besideEtcd(oneMember),
  three: besideEtcd(threeMembers),
  startup: besideEtcd(firstStart),
  reboot: { ...besideEtcd(reboot(USED_STORE)), namespace: "mount" },
  "reboot-2gib": { ...besideEtcd(reboot(LARGE_USED_STORE)), namespace: "mount" },
  million: besideEtcd(millionKeys),
  objects: besideEtcd(objects({ count: 20_000, bytes: 4096 }, ALL_LOADS)),
  backup: besideEtcd(largeStore({ gb: 0.2, steps: ["backup", "restore"] })),
  "cold-one": besideEtcd(objects({ count: 1000, bytes: 256 }, ["create", "txns"])),
  "cold-three": besideEtcd(objects({ count: 10_000, bytes: 256, members: 3 }, WRITES)),
  large: besideEtcd(
    objects({ count: 100, bytes: 1e6, members: 3, hasTls: true }, [...WRITES, "connect-grpc"]),
  ),
  "large-puts": besideEtcd(largePuts),
  watchers: besideEtcd(manyWatchers),
  followers: besideEtcd(followers),
  reporters: besideEtcd(reporters),
  consul: besideConsul(keysOfQuord, keysOfConsul),
  dns: besideConsul(dnsOfQuord, dnsOfConsul),
  "slow-reads": once(alone(slowReads)),
  burst: once(besideEtcd(objects({ count: 100_000, bytes: 4096 }, ["create", "burst", "calm"]))),
  empty: once(besideEtcd(emptyMember)),
  idle: once(besideEtcd(idleMembers)),
  everyday: once(withEtcdAtOnce([everyday])),
  warm: once(withEtcdOnVolumes(warmMembers)),
  disks: once(withEtcdOnVolumes(cheapDisks)),
  lone: once(withEtcdOnVolumes(loneClient)),
  "little-cpu": once(
    withEtcdAtOnce([
      littleCpu("neighbours-3", { neighbours: 3 }),
      littleCpu("neighbours-9", { neighbours: 9 }),
      littleCpu("limit-250m", { limitCores: 0.25 }),
      littleCpu("limit-100m", { limitCores: 0.1 }),
    ]),
  ),
  production: once(besideEtcd(production)),
  "event-loop": once(alone(eventLoop)),
  // etcd advises no more than 8 GB.
  "20gb": once(alone(largeStore({ gb: 20 }))),
};
