import assert from "node:assert/strict";
import { test } from "node:test";
import { type Config, makeConfig } from "./config.ts";
import { FlagError, parseFlags } from "./flags.ts";

/** The value in effect, the warning about it, or the error. */
function outcome(flags: string, value: (config: Config) => unknown): unknown {
  const notes: string[] = [];
  const onNote = ({ level, message }: { level: string; message: string }) => {
    if (level === "warn" && message.startsWith("adjusting")) notes.push(message);
  };
  try {
    const made = value(makeConfig(parseFlags(flags.split(" "), {}), { onNote }));
    return notes.length === 0 ? made : [made, ...notes];
  } catch (error) {
    assert.ok(error instanceof FlagError, String(error));
    return `${error.exitCode} ${error.message}`;
  }
}

const HOURS_600 = 2_160_000_000;
const HOURS_MAX = 2_562_047 * 3_600_000;
const RAISED = "adjusting watch progress notify interval to minimum period";
const NO_TICKER = "2 non-positive interval for NewTicker\n--corrupt-check-time must be 0s or more";

type Row = readonly [flag: string, value: (config: Config) => unknown, cases: object];

// The values are those of etcd 3.7.3.
const ROWS: readonly Row[] = [
  [
    "backend-batch-interval",
    (config) => config.batchIntervalMs,
    { "0s": 100, "-1s": -1000, "1ns": 1e-6, "600h": HOURS_600, "2562047h": HOURS_MAX },
  ],
  [
    "compaction-sleep-interval",
    (config) => config.compactionPauseMs,
    { "0s": 10, "-1s": -1000, "600h": HOURS_600 },
  ],
  [
    "warning-unary-request-duration",
    (config) => config.warningUnaryMs,
    { "0s": 300, "-1s": -1000, "600h": HOURS_600 },
  ],
  ["warning-apply-duration", (config) => config.warningApplyMs, { "0s": 0, "600h": HOURS_600 }],
  ["downgrade-check-time", (config) => config.downgradeCheckMs, { "0s": 0, "-1s": -1000 }],
  [
    "corrupt-check-time",
    (config) => config.corruptCheckMs,
    { "0s": 0, "600h": HOURS_600, "-1s": `${NO_TICKER} (set to -1s)` },
  ],
  [
    "compact-hash-check-time",
    (config) => config.compactHashCheckMs,
    { "600h": HOURS_600, "0s": "1 --compact-hash-check-time must be >0 (set to 0s)" },
  ],
  [
    "watch-progress-notify-interval",
    (config) => config.watchProgressMs,
    { "0s": 600_000, "-1s": 600_000, "1ns": [100, RAISED], "100ms": 100, "600h": HOURS_600 },
  ],
  [
    "grpc-keepalive-min-time",
    (config) => config.keepAlive.minMs,
    { "0s": 300_000, "-1s": 300_000, "1ns": 1e-6, "600h": HOURS_600 },
  ],
  [
    "grpc-keepalive-interval",
    ({ keepAlive }) => [keepAlive.intervalMs, keepAlive.timeoutMs],
    {
      "0s": [7_200_000, 20_000],
      "-1s --grpc-keepalive-timeout=1s": [7_200_000, 20_000],
      "5s --grpc-keepalive-timeout=0s": [7_200_000, 20_000],
      "5s --grpc-keepalive-timeout=600h": [5000, HOURS_600],
      "1ns": [1000, 20_000],
      "600h": [HOURS_600, 20_000],
    },
  ],
  [
    "auto-compaction-retention",
    (config) => config.autoCompactionRetention,
    {
      "600h": HOURS_600,
      "9999999": 9_999_999 * 3_600_000,
      "10ns": 1e-5,
      "9ns":
        "2 runtime error: integer divide by zero\n" +
        "--auto-compaction-retention must be 0s or at least 10ns (set to 9ns)",
      "2562048h": '1 error parsing CompactionRetention: time: invalid duration "2562048h"',
    },
  ],
];

for (const [flag, value, cases] of ROWS) {
  test(`--${flag} means what it does in etcd, also where it is 0, negative, tiny or huge`, () => {
    for (const [text, expected] of Object.entries(cases))
      assert.deepEqual(outcome(`--${flag}=${text}`, value), expected, text);
  });
}

test("a duration that Go's 64 bits cannot hold is refused", () => {
  assert.equal(
    outcome("--corrupt-check-time=2562048h", () => "taken"),
    '2 invalid value "2562048h" for flag -corrupt-check-time: parse error',
  );
});
