import { type Prng, textToBytes } from "../../../../src/common/base/index.ts";
import { LEVELS } from "../../../../src/server/process/memory.ts";
import { api, decodeMessage, encodeMessage } from "../../../../src/wire/proto/index.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { Dialer } from "../cluster/dialer.ts";
import type { Machine } from "../cluster/machine.ts";
import type { User, Users } from "../cluster/users.ts";

export const MEMORY_LIMIT_BYTES = 32 * 1024 * 1024;

/** These watches count for more than a sixteenth of the limit, from which on holders are ranked. */
const GREEDY = { watches: 20, keyBytes: 64 * 1024 };
const MODEST = { watches: 1, keyBytes: 0 };
const ROUND_MS = 1000;

/**
 * Moves the memory of each machine through the levels of the real gauge, while one user opens many
 * large watches and another a small one. A share must never refuse the second.
 */
export async function pressMemory(options: {
  cluster: Cluster;
  users: Users;
  random: Prng;
  isOver: () => boolean;
}): Promise<void> {
  const { cluster, users, random, isOver } = options;
  const { clock, machines } = cluster;
  const levels = [0, ...Object.values(LEVELS)];
  while (!isOver()) {
    for (const machine of machines)
      machine.heldBytes = Math.ceil(levels[random.below(levels.length)]! * MEMORY_LIMIT_BYTES);
    const at = machines[random.below(machines.length)]!;
    // Users only move toward the front, so the second has never been greedy.
    const [greedy, modest] = users.active;
    if (greedy !== undefined) watch(cluster, at, greedy, GREEDY);
    await clock.sleep(ROUND_MS / 2);
    if (modest !== undefined) watch(cluster, at, modest, MODEST);
    await clock.sleep(ROUND_MS / 2);
  }
  for (const machine of machines) machine.heldBytes = 0;
}

/** Whether the machine has so little memory left that its member refuses small writes, too. */
export function isMemoryFull({ heldBytes }: Machine): boolean {
  return heldBytes >= LEVELS.full * MEMORY_LIMIT_BYTES;
}

function watch(cluster: Cluster, { name }: Machine, user: User, demand: typeof GREEDY): void {
  const noteRefusal = (reason: string): void => {
    if (!reason.includes("quord: share")) return;
    const what = `${name} refuses a watch of ${user.name}: ${reason}`;
    if (demand === MODEST) cluster.violate(what);
    else cluster.say("shares", what);
  };
  const call = new Dialer("shares", cluster, user.token).open(name, "/etcdserverpb.Watch/Watch", {
    message: (bytes) => noteRefusal(decodeMessage(api.WatchResponse, bytes).cancelReason),
    end: ({ message }) => noteRefusal(message),
  });
  const key = textToBytes(`${user.name}/`.padEnd(demand.keyBytes, "w"));
  const request = encodeMessage(api.WatchRequest, { createRequest: { key } });
  for (let i = 0; i < demand.watches; i++) call?.write(request);
  cluster.clock.after(ROUND_MS, () => call?.cancel());
}
