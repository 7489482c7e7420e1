/** Delays the frames between two bridges. VDE does that, because not every kernel has netem. */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { endWithUs, freshDir } from "../processes.ts";
import { until } from "../until.ts";

/**
 * Passes the frames between two tap devices, in each direction after half of the round trip.
 * Resolves to a function that ends this.
 */
export async function delayBetween(
  taps: { readonly near: string; readonly far: string },
  roundTripMs: number,
): Promise<() => void> {
  const start = (program: string, ...args: string[]): (() => void) => {
    // Both programs end when their input does.
    const child = spawn(program, args, { stdio: ["pipe", "ignore", "ignore"] });
    endWithUs(child);
    return () => void child.kill("SIGKILL");
  };
  const hub = join(freshDir(), "hub");
  const stopHub = start("vde_switch", "--hub", "--tap", taps.far, "--sock", hub);
  await until(() => existsSync(join(hub, "ctl")));
  const delay = String(roundTripMs / 2);
  const stopFilter = start("wirefilter", "-v", `${hub}:tap://${taps.near}`, "-d", delay);
  return () => {
    stopFilter();
    stopHub();
  };
}
