/** The parts in which a release keeps its version and its quorum. */
import assert from "node:assert/strict";
import type { Namespace } from "./namespace.ts";
import { GUIDE, judge, QUORDCTL, settle, startWriter } from "./store.ts";

export async function installByGuide(namespace: Namespace): Promise<void> {
  await namespace.sh(GUIDE("Installing the chart", ["install"]).install);
  using writer = await startWriter(namespace);
  await settle(namespace);
  const health = `${QUORDCTL} endpoint health --endpoints https://store-quord:2379 2>&1`;
  assert.match(await namespace.sh(health), /is healthy/);
  await judge(namespace, writer);
}
