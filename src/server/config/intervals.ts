/** Durations among the settings. Each has etcd's own meaning of zero, negative and short values. */
import { formatDuration } from "../../common/base/index.ts";
import { GoTextError, parseDurationMs, parseInt64 } from "../../common/command-line/index.ts";
import { FLAGS, type FlagName } from "./flag-table.ts";
import { FlagError, type OnNote } from "./flags.ts";
import type { Settings } from "./settings.ts";

const BATCH_MS_DEFAULT = 100;
const COMPACTION_PAUSE_MS_DEFAULT = 10;
const WARNING_UNARY_MS_DEFAULT = 300;
const PROGRESS_MS_MIN = 100;
/** Defaults of grpc-go's server, which replace settings of 0 or less, and its shortest interval. */
const GRPC = {
  pingsApartMs: 300_000,
  intervalMs: 7_200_000,
  timeoutMs: 20_000,
  intervalMsMin: 1000,
};

export function intervals(settings: Settings, onNote: OnNote) {
  return {
    batchIntervalMs: settings.ms("backend-batch-interval") || BATCH_MS_DEFAULT,
    compactionPauseMs: settings.ms("compaction-sleep-interval") || COMPACTION_PAUSE_MS_DEFAULT,
    warningApplyMs: settings.ms("warning-apply-duration"),
    warningUnaryMs: settings.ms("warning-unary-request-duration") || WARNING_UNARY_MS_DEFAULT,
    verifyIntervalMs: settings.ms("verify-interval"),
    corruptCheckMs: corruptCheckMs(settings),
    compactHashCheckMs: settings.ms("compact-hash-check-time"),
    downgradeCheckMs: settings.ms("downgrade-check-time"),
    watchProgressMs: watchProgressMs(settings, onNote),
    keepAlive: keepAlive((flag) => settings.ms(flag)),
  };
}

/**
 * Reads the timeouts of peer connections. A value below the flag's default is raised to the
 * default, because peers send keep-alives too seldom for a shorter timeout.
 */
export function peerTimes(settings: Settings, onNote: OnNote) {
  const atLeast = (name: "raft-read-timeout" | "raft-write-timeout"): number => {
    const least = FLAGS[name].default;
    const [ms, msMin] = [settings.ms(name), parseDurationMs(least)];
    if (ms >= msMin) return ms;
    onNote({ level: "info", message: `${name} increased to minimum value: ${least}` });
    return msMin;
  };
  return {
    readTimeoutMs: atLeast("raft-read-timeout"),
    writeTimeoutMs: atLeast("raft-write-timeout"),
  };
}

function corruptCheckMs(settings: Settings): number {
  const ms = settings.ms("corrupt-check-time");
  if (ms >= 0) return ms;
  throw crash("non-positive interval for NewTicker", "corrupt-check-time", "0s or more", ms);
}

/** The error for a value with which etcd crashes: etcd's panic text, then the reason. */
function crash(text: string, name: FlagName, must: string, ms: number): FlagError {
  const cause = `--${name} must be ${must} (set to ${formatDuration(ms)})`;
  return new FlagError(`${text}\n${cause}`, "panic");
}

/**
 * A value of 0 or less stands for the default interval, not for "never". A positive value below
 * `PROGRESS_MS_MIN` is raised to it, with a warning.
 */
function watchProgressMs(settings: Settings, onNote: OnNote): number {
  const name = "watch-progress-notify-interval";
  const ms = settings.ms(name);
  if (ms <= 0) return parseDurationMs(FLAGS[name].default);
  if (ms >= PROGRESS_MS_MIN) return ms;
  const fields = { "min-watch-progress-notify-interval": formatDuration(PROGRESS_MS_MIN) };
  const message = "adjusting watch progress notify interval to minimum period";
  onNote({ level: "warn", message, fields });
  return PROGRESS_MS_MIN;
}

/**
 * Reads the keep-alive times of gRPC. etcd's help says that 0 disables pings; in fact grpc-go then
 * uses its own defaults, and so does quord. If either the interval or the timeout is 0 or less,
 * both get their defaults.
 */
export function keepAlive(
  ms: (flag: `grpc-keepalive-${"min-time" | "interval" | "timeout"}`) => number,
): { minMs: number; intervalMs: number; timeoutMs: number } {
  const [apartMs, intervalMs, timeoutMs] = [
    ms("grpc-keepalive-min-time"),
    ms("grpc-keepalive-interval"),
    ms("grpc-keepalive-timeout"),
  ];
  const isSet = intervalMs > 0 && timeoutMs > 0;
  return {
    minMs: apartMs > 0 ? apartMs : GRPC.pingsApartMs,
    intervalMs: isSet ? Math.max(intervalMs, GRPC.intervalMsMin) : GRPC.intervalMs,
    timeoutMs: isSet ? timeoutMs : GRPC.timeoutMs,
  };
}

type CompactionMode = "periodic" | "revision";

/**
 * Reads the mode and the retention of automatic compaction. A plain number counts hours in mode
 * `periodic`, and revisions in mode `revision`. In mode `revision` a duration such as `1s` is taken
 * as its number of nanoseconds.
 */
export function autoCompaction(settings: Settings) {
  const mode: CompactionMode =
    settings.text("auto-compaction-mode") === "revision" ? "revision" : "periodic";
  const text = settings.text("auto-compaction-retention") || "0";
  return { autoCompactionMode: mode, autoCompactionRetention: retention(mode, text) };
}

const HOUR_MS = 3_600_000;
const NS_PER_MS = 1e6;
/**
 * The shortest period. With a shorter one etcd divides by zero, since it takes a tenth of it in
 * whole nanoseconds.
 */
const PERIOD_NS_MIN = 10;

function retention(mode: CompactionMode, text: string): number {
  const count = wholeNumber(text);
  if (count !== undefined) return mode === "revision" ? count : count * HOUR_MS;
  const ms = retentionMs(text);
  const ns = Math.round(ms * NS_PER_MS);
  if (mode === "revision") return ns;
  if (ns === 0 || Math.abs(ns) >= PERIOD_NS_MIN) return ms;
  const must = `0s or at least ${PERIOD_NS_MIN}ns`;
  throw crash("runtime error: integer divide by zero", "auto-compaction-retention", must, ms);
}

function retentionMs(text: string): number {
  try {
    return parseDurationMs(text);
  } catch (error) {
    if (!(error instanceof GoTextError)) throw error;
    throw new FlagError(`error parsing CompactionRetention: ${error.message}`, "start");
  }
}

function wholeNumber(text: string): number | undefined {
  try {
    const value = Number(parseInt64(text, 10));
    return value >= 0 ? value : undefined;
  } catch {
    return undefined;
  }
}
