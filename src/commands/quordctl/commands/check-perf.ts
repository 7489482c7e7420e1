import { argBytes, EXIT, Exit, stringFlag } from "../../../common/command-line/index.ts";
import type { Client } from "../../../client/core/index.ts";
import type { Ctl } from "../ctl.ts";
import { defineSub } from "../define.ts";
import { interrupts } from "../interrupts.ts";
import type { LoadReport } from "./check-load.ts";
import { type CleanupFlags, cleanupFlags, loadFlag, type Size, sizeOf } from "./check-flags.ts";

const LOADS: Readonly<Record<Size, { readonly perSecond: number; readonly clients: number }>> = {
  s: { perSecond: 150, clients: 50 },
  m: { perSecond: 1_000, clients: 200 },
  l: { perSecond: 8_000, clients: 500 },
  xl: { perSecond: 15_000, clients: 1_000 },
};
const DURATION_MS = 60_000;
const CLEANUP_MS = 30_000;
const KEY_BYTES = 256;
const VALUE_BYTES = 1024;
/**
 * The check passes if the rate is above `SHARE_MIN` of the target, no write takes longer than
 * `SLOWEST_MAX` seconds, and the standard deviation is at most `DEVIATION_MAX` seconds.
 */
const SHARE_MIN = 0.9;
const SLOWEST_MAX = 0.5;
const DEVIATION_MAX = 0.1;

export const perf = defineSub({
  use: "perf [options]",
  short: "Measure for a minute how fast the cluster writes",
  long: `
Clients write keys of 256 bytes with values of 1 KiB, which are deleted at the
end. The test passes if the cluster keeps up and no write takes half a second.

  small     50 clients,    150 writes a second
  medium   200 clients,  1,000 writes a second
  large    500 clients,  8,000 writes a second
  xLarge 1,000 clients, 15,000 writes a second`,
  example: "quordctl check perf",
  flags: {
    load: loadFlag("s (small), m (medium), l (large) or xl (xLarge)"),
    prefix: stringFlag("what the written keys begin with", "/etcdctl-check-perf/"),
    ...cleanupFlags,
  },
  run: async ({ context: ctl }, flags) => {
    const load = LOADS[sizeOf(flags.load)];
    const { checkUnused, connectAll } = await import("./check-steps.ts");
    const { Deadline } = await import("../../../client/core/index.ts");
    const clients = await connectAll(ctl, load.clients);
    const prefix = argBytes(flags.prefix);
    const deadline = Deadline.in(DURATION_MS);
    await checkUnused(ctl, clients[0]!, prefix, { deadline, quote: "'" });
    const report = await measure(ctl, clients, prefix, load.perSecond);
    await cleanUp(ctl, clients[0]!, prefix, flags);
    const { lines, isGood } = verdict(report, load.perSecond);
    ctl.out(`${lines.join("\n")}\n`);
    if (!isGood) throw new Exit(EXIT.error);
  },
});

/**
 * Writes keys at the given rate for `DURATION_MS`. SIGINT or SIGTERM ends the writes early, and the
 * report then covers those made so far.
 */
async function measure(
  ctl: Ctl,
  clients: readonly Client[],
  prefix: Uint8Array,
  perSecond: number,
): Promise<LoadReport> {
  const { Pace, write } = await import("./check-load.ts");
  const progress = ctl.progress("writing", DURATION_MS, inSeconds);
  const pace = new Pace(perSecond, DURATION_MS, interrupts());
  const next = () => {
    progress.update(pace.elapsedMs);
    return pace.nextSlot();
  };
  const sizes = { keyBytes: KEY_BYTES, valueBytes: VALUE_BYTES };
  return write({ clients, prefix, ...sizes, next }).finally(() => progress.clear());
}

const inSeconds = (ms: number) => `${Math.round(ms / 1000)} s`;

async function cleanUp(
  ctl: Ctl,
  client: Client,
  prefix: Uint8Array,
  flags: CleanupFlags,
): Promise<void> {
  const { compact, defragment, removeKeys } = await import("./check-steps.ts");
  const { Deadline, describeError } = await import("../../../client/core/index.ts");
  const deadline = Deadline.in(CLEANUP_MS);
  try {
    const revision = await removeKeys(client, prefix, deadline);
    if (flags["auto-compact"]) await compact(ctl, client, revision);
  } catch (error) {
    if (error instanceof Exit) throw error;
    const reason = describeError(error, deadline);
    ctl.out(`FAIL: Cleanup failed during key deletion: ERROR(${reason})\n`);
  }
  if (flags["auto-defrag"]) await defragment(ctl);
}

/** The measured results; times are in seconds. */
type Figures = Pick<LoadReport, "perSecond" | "slowest" | "deviation" | "errorLines">;

/** A line for each result, and whether all results are within the limits. */
export function verdict(
  figures: Figures,
  perSecond: number,
): { readonly lines: readonly string[]; readonly isGood: boolean } {
  const { perSecond: reached, slowest, deviation } = figures;
  const isFast = reached / perSecond > SHARE_MIN;
  const isPrompt = !(slowest > SLOWEST_MAX);
  const isEven = !(deviation > DEVIATION_MAX);
  const errors = figures.errorLines();
  const isGood = errors.length === 0 && isFast && isPrompt && isEven;
  const lines = [
    ...errors,
    (isFast ? "PASS: Throughput is " : "FAIL: Throughput too low: ") +
      `${Math.floor(reached) + 1} writes/s`,
    (isPrompt ? "PASS: Slowest request took " : "Slowest request took too long: ") +
      `${slowest.toFixed(6)}s`,
    (isEven ? "PASS: Stddev is " : "Stddev too high: ") + `${deviation.toFixed(6)}s`,
    isGood ? "PASS" : "FAIL",
  ];
  return { lines, isGood };
}
