/** A slow line between the sites. VDE delays the frames, because not every kernel has netem. */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { freshDir } from "../../lib/processes.ts";
import { until } from "../../lib/until.ts";
import { ip, SECOND_SITE } from "./site.ts";

/** Moves the second site to a bridge of its own, which the link `line` joins to the first. */
export async function separateSites(t: TestContext, roundTripMs: number): Promise<void> {
  ip("link add second up type bridge");
  for (const machine of SECOND_SITE) ip(`link set ${machine} master second`);
  for (const [tap, bridge] of Object.entries({ line: "machines", far: "second" })) {
    ip(`tuntap add ${tap} mode tap`);
    ip(`link set ${tap} master ${bridge} up`);
  }
  const start = (program: string, ...args: string[]): void => {
    // Both programs end when their input does.
    const child = spawn(program, args, { stdio: ["pipe", "ignore", "inherit"] });
    t.after(() => child.kill("SIGKILL"));
  };
  const hub = join(freshDir(), "hub");
  start("vde_switch", "--hub", "--tap", "far", "--sock", hub);
  await until(() => existsSync(join(hub, "ctl")));
  start("wirefilter", "-v", `${hub}:tap://line`, "-d", String(roundTripMs / 2));
}
