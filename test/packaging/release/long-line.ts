/** A slow line between the sites. */
import type { TestContext } from "node:test";
import { delayBetween } from "../../lib/cluster/delay.ts";
import { ip, SECOND_SITE } from "./site.ts";

/** Moves the second site to a bridge of its own, which the link `line` joins to the first. */
export async function separateSites(t: TestContext, roundTripMs: number): Promise<void> {
  ip("link add second up type bridge");
  for (const machine of SECOND_SITE) ip(`link set ${machine} master second`);
  for (const [tap, bridge] of Object.entries({ line: "machines", far: "second" })) {
    ip(`tuntap add ${tap} mode tap`);
    ip(`link set ${tap} master ${bridge} up`);
  }
  t.after(await delayBetween({ near: "line", far: "far" }, roundTripMs));
}
