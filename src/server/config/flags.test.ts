import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { startFields } from "../monitoring/log-fields.ts";
import { type Config, makeConfig } from "./config.ts";
import { flagWarnings } from "./config-checks.ts";
import { type Flag, FLAGS } from "./flag-table.ts";
import { FlagError, HelpRequest, type Note, parseFlags } from "./flags.ts";
import { usage } from "./help.ts";
import { logOptions } from "./log-options.ts";

type Environment = Readonly<Record<string, string>>;

/** Exit status and text of the error; undefined if these settings are accepted. */
function refusal(args: readonly string[], env: Environment = {}): string | undefined {
  try {
    const flags = parseFlags(args, env);
    logOptions(flags);
    makeConfig(flags);
    return undefined;
  } catch (error) {
    if (error instanceof HelpRequest) return "help";
    assert.ok(error instanceof FlagError, String(error));
    return `${error.exitCode} ${error.reportStyle} ${error.message}`;
  }
}

const config = (...args: string[]): Config => makeConfig(parseFlags(args, {}));

test("syntax errors end with status 2 and Go's texts", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["--heartbeat-interval=x", 'invalid value "x" for flag -heartbeat-interval: parse error'],
    ["--heartbeat-interval=-1", 'invalid value "-1" for flag -heartbeat-interval: parse error'],
    ["--max-wals=18446744073709551616", out("18446744073709551616", "max-wals")],
    [
      "--quota-backend-bytes=9223372036854775808",
      out("9223372036854775808", "quota-backend-bytes"),
    ],
    ["--quota-backend-bytes=1.5", 'invalid value "1.5" for flag -quota-backend-bytes: parse error'],
    ["--pre-vote=maybe", 'invalid boolean value "maybe" for -pre-vote: parse error'],
    [
      "--grpc-keepalive-timeout=5",
      'invalid value "5" for flag -grpc-keepalive-timeout: parse error',
    ],
    ["--bogus", "flag provided but not defined: -bogus"],
    ["-bogus=3", "flag provided but not defined: -bogus"],
    ["--name", "flag needs an argument: -name"],
    ["---name", "bad flag syntax: ---name"],
    ["--=x", "bad flag syntax: --=x"],
    ["-=x", "bad flag syntax: -=x"],
    [
      "--initial-cluster-state=x",
      'invalid value "x" for flag -initial-cluster-state: invalid value',
    ],
    ["--v2-deprecation=x", 'invalid value "x" for flag -v2-deprecation: invalid value "x"'],
    ["--feature-gates=x", 'invalid value "x" for flag -feature-gates: missing bool value for x'],
    [
      "--max-concurrent-streams=-1",
      'invalid value "-1" for flag -max-concurrent-streams: ' +
        'strconv.ParseUint: parsing "-1": invalid syntax',
    ],
    [
      "--listen-client-urls=http://a:1/x",
      'invalid value "http://a:1/x" for flag -listen-client-urls: ' +
        "URL must not contain a path: http://a:1/x",
    ],
    [
      "--cors=*,https://a,https://b/x",
      'invalid value "*,https://a,https://b/x" for flag -cors: ' +
        "URL must not contain a path: https://b/x",
    ],
  ];
  for (const [argument, text] of cases) assert.equal(refusal([argument]), `2 usage ${text}`);
});

const out = (value: string, name: string) =>
  `invalid value "${value}" for flag -${name}: value out of range`;

test("the first argument that is not a flag is refused", () => {
  for (const args of [
    ["foo"],
    ["--name=a", "foo", "--bogus"],
    ["--", "foo"],
    ["--pre-vote", "foo"],
  ])
    assert.equal(refusal(args), '1 verify "foo" is not a valid flag');
  assert.equal(refusal([""]), '1 verify "" is not a valid flag');
  assert.equal(refusal(["--"]), undefined);
});

test("-h and --help ask for help", () => {
  for (const args of [["-h"], ["--help"], ["--help=x", "foo"]]) assert.equal(refusal(args), "help");
  assert.match(refusal(["--bogus", "--help"])!, /not defined/);
});

test("the help text names each flag with its default, and fits into a terminal", () => {
  const text = usage("quord");
  for (const [name, flag] of Object.entries<Flag>(FLAGS)) {
    if (flag.kind !== "ignored")
      assert.ok(text.includes(`\n  --${name} '${flag.default}'\n`), name);
  }
  const long = text.split("\n").filter((line) => line.length > 80 && !line.startsWith("  --"));
  assert.deepEqual(long, []);
});

test("settings that contradict each other are refused with etcd's texts", () => {
  const cases: readonly (readonly [string[], string])[] = [
    [["--listen-client-urls=http://127.0.0.1:1"], "--advertise-client-urls is required when "],
    [["--listen-peer-urls=http://foo:1"], "expected IP in URL for binding (http://foo:1)"],
    [["--listen-metrics-urls=http://:1"], "expected IP in URL for binding (http://:1)"],
    [["--heartbeat-interval=0"], "--heartbeat-interval must be >0 (set to 0ms)"],
    [["--election-timeout=0"], "--election-timeout must be >0 (set to 0ms)"],
    [["--election-timeout=499"], "--election-timeout[499ms] should be at least as 5 times as "],
    [["--election-timeout=50001"], "--election-timeout[50001ms] is too long, and should be set"],
    [["--auto-compaction-mode=x"], 'unknown auto-compaction-mode "x"'],
    [["--compact-hash-check-time=-1m"], "--compact-hash-check-time must be >0 (set to -1m0s)"],
    [["--feature-gates=LeaseCheckpointPersist=1"], "enabling feature gate LeaseCheckpointPersist"],
    [["--tls-min-version=TLS1.1"], 'unexpected TLS version "TLS1.1" (must be one of: TLS1.2, '],
    [["--discovery-token=x"], "both --discovery-token and --discovery-endpoints must be set"],
    [["--discovery-srv=x", "--initial-cluster=a=http://a:1"], "multiple discovery or bootstrap"],
    [["--log-format=x"], "unknown log format: x, supported values json, console"],
    [["--log-outputs=default,x"], 'multi logoutput for "default" is not supported yet'],
    [["--enable-log-rotation"], "--log-outputs requires a single file path when --log-rotate-"],
  ];
  for (const [args, text] of cases) {
    const said = refusal(args) ?? "nothing";
    assert.ok(said.startsWith(`1 verify ${text}`), `${args.join(" ")}: ${said}`);
  }
  assert.equal(logOptions(parseFlags(["--log-level=WARNING"], {})).level, "warn");
  assert.equal(refusal(["--log-level=x"]), '2 panic unrecognized level: "x"');
});

test("variables set flags; a flag that the command line sets as well is refused", () => {
  const conflict =
    "1 fatal conflicting environment variable is shadowed by corresponding command-line flag " +
    "(either unset environment variable or disable flag))";
  assert.equal(refusal(["--name=a"], { ETCD_NAME: "b" }), conflict);
  assert.equal(refusal(["--name=a"], { ETCD_NAME: "" }), conflict);
  assert.equal(
    refusal([], { ETCD_PRE_VOTE: "x", ETCD_CORS: "x" }),
    '1 verify invalid value "x" for ETCD_PRE_VOTE: parse error',
  );
  const said: string[] = [];
  const onNote = ({ level, message }: Note) => said.push(`${level} ${message}`);
  const env = { ETCD_MAX_WALS: "7", ETCD_ODD: "x", ETCD_VERSION: "3" };
  assert.equal(parseFlags([], env, onNote).values.get("max-wals"), "7");
  assert.deepEqual(said, [
    "warn cannot set special environment variable",
    "info recognized and used environment variable",
    "warn unrecognized environment variable",
  ]);
  // With a configuration file, or for --version, the environment is ignored.
  assert.equal(parseFlags(["--name=a"], { ETCD_NAME: "b", ETCD_CONFIG_FILE: "x" }).values.size, 1);
  assert.equal(parseFlags(["--version"], { ETCD_NAME: "b" }).values.size, 1);
});

test("an empty variable sets no flag, whatever the flag's type", () => {
  const env = { ETCD_NAME: "", ETCD_MAX_WALS: "", ETCD_PRE_VOTE: "", ETCD_LISTEN_PEER_URLS: "" };
  assert.equal(refusal([], env), undefined);
  assert.equal(parseFlags([], env).values.size, 0);
});

function notesOf(env: Record<string, string>): string {
  const notes: Note[] = [];
  parseFlags([], env, (note) => notes.push(note));
  return JSON.stringify(notes);
}

test("the log names a variable that is unknown or has a password, and leaves the secret out", () => {
  for (const name of ["ODD", "ROOT_PASSWORD", "DISCOVERY_PASSWORD", "DISCOVERY_USER"]) {
    const said = notesOf({ [`ETCD_${name}`]: "ann:sesame" });
    assert.ok(said.includes(`ETCD_${name}`) && !said.includes("sesame"), said);
  }
});

test("flags of old releases accept any value", () => {
  const { values } = parseFlags(["--force", "--v", "--snapshot=x", "--peer-election-timeout"], {});
  assert.deepEqual([...values.keys()], ["force", "v", "snapshot", "peer-election-timeout"]);
});

test("values are read as Go reads them", () => {
  const some = config("--snapshot-count=010", "--max-wals=0x5", "--max-txn-ops=1_0", "--name=m");
  assert.deepEqual([some.snapshotEntries, some.walsMax], [8, 5]);
  const urls = "http://127.0.0.1:2, http://127.0.0.1:1,http://127.0.0.1:2";
  const { listenClientUrls, advertiseClientUrls } = config(
    `--listen-client-urls=${urls}`,
    "--advertise-client-urls=http://b:1,http://a:1",
  );
  assert.deepEqual(listenClientUrls, ["http://127.0.0.1:1", "http://127.0.0.1:2"]);
  assert.deepEqual(advertiseClientUrls, ["http://a:1", "http://b:1"]);
  assert.deepEqual(config("--listen-metrics-urls=").listenMetricsUrls, []);
});

test("timeouts between members are at least 5 seconds", () => {
  const said: string[] = [];
  const onNote = ({ message }: Note) => said.push(message);
  const flags = ["--name=m", "--raft-read-timeout=7s", "--raft-write-timeout=4s"];
  const { peerTimes } = makeConfig(parseFlags(flags, {}), { onNote });
  assert.deepEqual(peerTimes, { readTimeoutMs: 7000, writeTimeoutMs: 5000 });
  assert.equal(said[0], "raft-write-timeout increased to minimum value: 5s");
});

test("a member that listens on all addresses advertises the machine's address", () => {
  const flags = ["--name=m", "--listen-peer-urls=http://0.0.0.0:77"];
  const ipv6 = makeConfig(parseFlags(flags, {}), { defaultHost: () => "fd00::7" });
  assert.deepEqual(ipv6.advertisePeerUrls, ["http://[fd00::7]:77"]);
  const defaultHost = () => "10.0.0.7";
  const made = makeConfig(parseFlags(flags, {}), { defaultHost });
  assert.deepEqual(made.advertisePeerUrls, ["http://10.0.0.7:77"]);
  assert.equal(made.initialCluster, "m=http://10.0.0.7:77");
  const said = [...flags, "--initial-advertise-peer-urls=http://a:1"];
  const told = makeConfig(parseFlags(said, {}), { defaultHost });
  assert.deepEqual(told.advertisePeerUrls, ["http://a:1"]);
});

test("retention is a number of hours or revisions, or a duration", () => {
  const cases: readonly (readonly [mode: string, text: string, value: number])[] = [
    ["periodic", "0", 0],
    ["periodic", "2", 7_200_000],
    ["periodic", "5m", 300_000],
    ["periodic", "", 0],
    ["revision", "1000", 1000],
    ["revision", "1us", 1000],
  ];
  for (const [mode, text, value] of cases) {
    const flags = [`--auto-compaction-mode=${mode}`, `--auto-compaction-retention=${text}`];
    assert.equal(config(...flags).autoCompactionRetention, value, `${mode} ${text}`);
  }
  assert.match(
    refusal(["--auto-compaction-retention=-5"])!,
    /^1 start error parsing CompactionRetention: time: missing unit in duration "-5"$/,
  );
});

test("AllAlpha and AllBeta set the gates that are not set by name", () => {
  const gates = config("--feature-gates=AllAlpha=true,PriorityRequest=false,AllBeta=false");
  assert.equal(gates.featureGates.get("LeaseCheckpoint"), true);
  assert.equal(gates.featureGates.get("PriorityRequest"), false);
  assert.equal(gates.featureGates.get("AllAlpha"), true);
  assert.equal(gates.features.fastLeaseKeepAlive, false);
  assert.equal(config().features.fastLeaseKeepAlive, true);
  const twice = config("--feature-gates=AllAlpha=1", "--feature-gates=LeaseCheckpoint=1");
  assert.equal(twice.features.leaseCheckpointPersist, true);
});

test("deprecated flags and flags without effect give a warning", () => {
  const notes = flagWarnings(parseFlags(["--max-snapshots=3", "--memory-mlock"], {}));
  assert.deepEqual(
    notes.map(({ message }) => message),
    [
      "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
      "the flag has no effect",
    ],
  );
  const said: string[] = [];
  const onNote = ({ message }: Note) => said.push(message);
  makeConfig(parseFlags(["--feature-gates=LeaseCheckpoint=true"], {}), { onNote });
  assert.match(said.join("\n"), /^Running http and grpc.*\nDetected that.*\nit isn't recommended/);
});

test("the settings are logged at the start, under etcd's names", () => {
  const made = config("--name=m", "--listen-metrics-urls=http://127.0.0.1:7,unix:///tmp/x");
  const fields = startFields(made, { isInitialized: true }) as Record<string, unknown>;
  assert.equal(fields["heartbeat-interval"], "100ms");
  assert.equal(fields["quota-backend-bytes"], 2_147_483_648);
  assert.deepEqual(fields["listen-metrics-urls"], ["http://127.0.0.1:7", "unix:///tmp/x"]);
  assert.equal(fields["initial-cluster"], "");
  const first = startFields(made, { isInitialized: false }) as Record<string, unknown>;
  assert.equal(first["initial-cluster"], "m=http://localhost:2380");
});

test("random command lines are read or refused, and never crash", async () => {
  const names = fc.constantFrom(...Object.keys(FLAGS));
  const word = fc.oneof(fc.string(), fc.constantFrom("1", "x", "5s", "http://127.0.0.1:1", "*"));
  const argument = fc.oneof(
    fc.string(),
    names.map((name) => `--${name}`),
    fc.tuple(names, word).map(([name, value]) => `--${name}=${value}`),
  );
  await fc.assert(fc.property(fc.array(argument, { maxLength: 4 }), (args) => void refusal(args)));
});
