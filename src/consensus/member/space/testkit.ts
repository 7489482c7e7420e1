/** What the tests of space do with a scripted cluster. */
import type { Cluster } from "../../../../test/reliability/sim/scripted/cluster.ts";
import type { Server } from "../../../../test/reliability/sim/scripted/server.ts";
import { textToBytes } from "../../../common/base/index.ts";
import { api, RPC } from "../../../wire/proto/index.ts";

export const QUOTA_BYTES = 4 * 1024 * 1024;
export const QUOTA_FLAG = `--quota-backend-bytes=${QUOTA_BYTES}`;
/** For a store that history is to fill. */
export const FILLING_FLAGS = [QUOTA_FLAG, "--compact-on-low-space=false"];
/** A value takes about 1 % of the quota. */
const VALUE = new Uint8Array(40_000);
const PAUSE_MS = 200;

export const put = (server: Server, key: string): Promise<string> =>
  server.outcome(RPC.KV.Put, { key: textToBytes(key), value: VALUE });

/** Makes `count` puts, with pauses. Resolves to how many succeeded before the first refusal. */
export async function write(
  cluster: Cluster,
  count: number,
  keyOf: (number: number) => string = () => "updated",
): Promise<number> {
  for (let done = 0; done < count; done++) {
    if ((await put(cluster.leader, keyOf(done))) !== "ok") return done;
    await cluster.sleep(PAUSE_MS);
  }
  return count;
}

export async function compact(server: Server, physical: boolean): Promise<void> {
  const revision = server.member.state.store.currentRevision;
  await server.call(RPC.KV.Compact, { revision, physical });
}

export async function restart(server: Server, flags: readonly string[]): Promise<void> {
  await server.stop();
  server.flags = flags;
  await server.start();
}

export async function disarm(server: Server): Promise<void> {
  const action = api.ALARM_ACTION.DEACTIVATE;
  const alarm = api.ALARM_TYPE.NOSPACE;
  await server.call(RPC.Maintenance.Alarm, { action, alarm, memberID: server.id });
}
