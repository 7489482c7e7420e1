import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../../test/lib/binaries.ts";
import { freshDir, startMember } from "../../../test/lib/processes.ts";
import { Logger } from "../../common/observe/index.ts";
import { bootstrap } from "../bootstrap/bootstrap.ts";
import { flagWarnings } from "./config-checks.ts";
import { type Config, makeConfig } from "./config.ts";
import { type FileFlags, readConfigFile } from "./file/config-file.ts";
import { flagNamed, variableOf } from "./flag-table.ts";
import { type ParsedFlags, parseFlags } from "./flags.ts";
import { withoutRefusedLeftovers } from "./leftovers.ts";
import { logOptions } from "./log-options.ts";
import { OLD_FLAGS } from "./old-flags.ts";

const line = (text: string): ParsedFlags => parseFlags(text.split(" "), {});
const effect = (flags: ParsedFlags): [Config, object] => [makeConfig(flags), logOptions(flags)];

function file(text: string): Promise<FileFlags> {
  const path = join(freshDir(), "etcd.yaml");
  writeFileSync(path, text);
  return readConfigFile(path);
}

/** One setting as a flag, as a variable and as a key of the file. */
function forms(setting: string): (() => Promise<ParsedFlags>)[] {
  const [name, value] = setting.split(/=(.*)/) as [string, string];
  const side = { "ca-file": "client", "peer-ca-file": "peer" }[name];
  const key = side === undefined ? name : `${side}-transport-security:\n  ca-file`;
  return [
    async () => line(`--${setting}`),
    async () => parseFlags([], { [variableOf(name)]: value }),
    () => file(`${key}: ${value === "on" || value === "off" ? `"${value}"` : value}`),
  ];
}

test("every flag of etcd 3.2 to 3.6 is known", () => {
  const lines = readFileSync(join(ROOT, "test/data/old-flags.txt"), "utf8").trim().split("\n");
  const names = lines.filter((text) => !text.startsWith("#"));
  assert.ok(names.length > 150);
  assert.deepEqual(
    names.filter((name) => !flagNamed(name) && !OLD_FLAGS.has(name)),
    [],
  );
});

test("a renamed setting does what its successor does, and a warning names the successor", async () => {
  for (const [old, current] of Object.entries({
    "experimental-watch-progress-notify-interval=5s": "--watch-progress-notify-interval=5s",
    "experimental-snapshot-catch-up-entries=7": "--snapshot-catchup-entries=7",
    "experimental-peer-skip-client-san-verification=true":
      "--peer-skip-client-san-verification=true",
    "experimental-initial-corrupt-check=true": "--feature-gates=InitialCorruptCheck=true",
    "ca-file=ca.pem": "--trusted-ca-file=ca.pem",
    "peer-ca-file=ca.pem": "--peer-trusted-ca-file=ca.pem",
    "debug=true": "--log-level=debug",
    "log-output=stdout": "--log-outputs=stdout",
  })) {
    for (const form of forms(old)) {
      const flags = await form();
      assert.deepEqual(effect(flags), effect(line(current)), old);
      assert.ok(flagWarnings(flags)[0]!.message.includes(`use ${current}`), old);
    }
  }
});

test("a successor that etcd 3.5 lacks is advised only for the time after the move", async () => {
  const list = readFileSync(join(ROOT, "test/data/old-flags.txt"), "utf8");
  const upTo35 = new Set(list.split("\n# 3.6\n")[0]!.split("\n"));
  const keep = /keep .* while you may move back to etcd 3\.5/;
  for (const [name, { kind, meaning }] of OLD_FLAGS) {
    const value = kind === "duration" ? "1s" : "1";
    if (!upTo35.has(name) || !["flag", "gate"].includes(meaning(value).is)) continue;
    for (const hold of ["", "3.5", "3.6", "3.7"]) {
      const advice = line(`--${name}=${value} --max-cluster-version=${hold}`).outdated[0]!;
      const successor = /use --([a-z-]+)/.exec(advice)![1]!;
      assert.equal(keep.test(advice), hold < "3.6" && !upTo35.has(successor), advice);
    }
  }
  for (const form of forms("experimental-initial-corrupt-check=true"))
    assert.match((await form()).outdated[0]!, keep);
  assert.throws(() => line("--experimental-corrupt-check-time=1s --corrupt-check-time=2s"), keep);
});

test("a removed setting is accepted where it is harmless", async () => {
  for (const old of [
    "enable-v2=false",
    "proxy=off",
    "proxy-dial-timeout=1000",
    "debug=false",
    "logger=capnslog",
    "v2-deprecation=not-yet",
    "discovery-fallback=proxy",
    "log-package-levels=etcdserver=DEBUG",
  ]) {
    for (const form of forms(old))
      assert.deepEqual(effect(await form()), effect(parseFlags([], {})), old);
  }
});

test("other removed flags are refused, all at once; as variables and keys they get the advice", async () => {
  for (const [old, advice] of Object.entries({
    "enable-v2=true": /to v3/,
    "experimental-enable-v2v3=/v2": /to v3/,
    "proxy=on": /grpc-proxy/,
  })) {
    const [flag, ...others] = forms(old);
    await assert.rejects(flag!, advice);
    for (const form of others) assert.match((await form()).outdated[0]!, advice);
  }
  assert.throws(() => line("--enable-v2 --proxy readonly"), /enable-v2.*\n--proxy=readonly/);
  assert.equal(line("--enable-v2 --config-file=x").values.get("config-file"), "x");
});

test("an old flag and its successor must agree", () => {
  assert.throws(
    () => line("--experimental-corrupt-check-time=1s --corrupt-check-time=2s"),
    /contradicts/,
  );
  const old = "--experimental-initial-corrupt-check";
  assert.throws(() => line(`${old} --feature-gates=InitialCorruptCheck=false`), /contradicts/);
  const { features } = makeConfig(
    line(`${old} --feature-gates=AllAlpha=false,CompactHashCheck=true`),
  );
  assert.deepEqual([features.initialCorruptCheck, features.compactHashCheck], [true, true]);
});

test("an old variable or key yields to its successor, with a warning", async () => {
  const current = "--corrupt-check-time=2s --feature-gates=InitialCorruptCheck=false";
  const variables = parseFlags(current.split(" "), {
    ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME: "1s",
    ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true",
  });
  const keys = await file(`
corrupt-check-time: 2s
feature-gates: InitialCorruptCheck=false
experimental-corrupt-check-time: 1s
experimental-initial-corrupt-check: true`);
  for (const flags of [variables, keys]) {
    assert.deepEqual(effect(flags), effect(line(current)));
    assert.equal(flags.outdated.filter((text) => text.includes("is ignored")).length, 2);
  }
  const { clientTls } = makeConfig(parseFlags(["--trusted-ca-file=b"], { ETCD_CA_FILE: "a" }));
  assert.equal(clientTls.trustedCaFile, "b");
});

test("an old variable or key with a malformed value counts as unknown, except ca-file", async () => {
  const said: string[] = [];
  const { values } = parseFlags([], { ETCD_DEBUG: "no" }, ({ message }) => said.push(message));
  assert.deepEqual([values.size, said], [0, ["unrecognized environment variable"]]);
  const { unknownKeys } = await file("proxy: off\nproxy-dial-timeout: 1s");
  assert.deepEqual(unknownKeys, ["proxy-dial-timeout"]);
  assert.match((await file("proxy: on")).outdated[0]!, /grpc-proxy/);
  await assert.rejects(file("client-transport-security: { ca-file: [a] }"), /cannot unmarshal/);
});

test("no value of an old variable or key keeps the settings from being accepted", async () => {
  const values = ["true", "false", "0", "-1", "2000000", "0s", "-1s", "junk", "default,stdout"];
  for (const name of OLD_FLAGS.keys()) {
    for (const value of values) {
      const variable = parseFlags(
        ["--auto-tls", "--peer-auto-tls", "--enable-distributed-tracing"],
        {
          [variableOf(name)]: value,
        },
      );
      for (const flags of [variable, await file(`${name}: ${value}`)])
        assert.doesNotThrow(() => effect(withoutRefusedLeftovers(flags)), `${name}=${value}`);
    }
  }
});

test("an old variable that the checks refuse is ignored alone, and with the reason", () => {
  const env = {
    ETCD_DEBUG: "true",
    ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT_PERSIST: "true",
    ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK: "true",
  };
  const flags = withoutRefusedLeftovers(parseFlags([], env));
  const same = "--log-level=debug --feature-gates=InitialCorruptCheck=true";
  assert.deepEqual(effect(flags), effect(line(same)));
  assert.equal(flags.outdated.length, 3);
  assert.match(flags.outdated[2]!, /PERSIST=true cannot be used and is ignored: .*requires/);
  const wrong = withoutRefusedLeftovers(parseFlags(["--heartbeat-interval=0"], env));
  assert.throws(() => effect(wrong), /heartbeat-interval/);
});

test("old authorities that cannot be read stay in force for a member with a certificate", () => {
  const env = { ETCD_CA_FILE: "none", ETCD_PEER_CA_FILE: "none" };
  const given = parseFlags(["--cert-file=a", "--peer-cert-file=a"], env);
  const { clientTls, peerTls } = makeConfig(withoutRefusedLeftovers(given));
  assert.deepEqual([clientTls.trustedCaFile, peerTls.trustedCaFile], ["none", "none"]);
});

test("a member founds its cluster among variables that etcd 3.7 ignores, and names each", async () => {
  const old = {
    ETCD_ENABLE_V2: "true",
    ETCD_PROXY: "on",
    ETCD_DISCOVERY: "http://127.0.0.1:1/token",
    ETCD_LOG_OUTPUT: join(freshDir(), "no/such/folder"),
    ETCD_CA_FILE: join(freshDir(), "none"),
    ETCD_PEER_CA_FILE: join(freshDir(), "none"),
    ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME: "-1s",
  };
  const member = await startMember("quord", { env: { ...old, ETCD_LOG_LEVEL: "warn" } });
  await member.stop();
  for (const name of Object.keys(old)) assert.match(member.log(), new RegExp(`"msg":"${name}=`));
});

test("the flag for v2 discovery is refused only to a member that would found a cluster", async () => {
  const flags = line("--discovery=http://127.0.0.1:1/token");
  assert.match(flags.outdated[0]!, /remove it/);
  const founding = bootstrap(makeConfig(flags), new Logger({ level: "fatal" }));
  await assert.rejects(founding, /--discovery-endpoints/);
});

test("no other flag makes quord drop the authorities of --ca-file", () => {
  for (const text of [
    "--ca-file=a --trusted-ca-file=",
    "--ca-file= --trusted-ca-file=a",
    "--ca-file=a --trusted-ca-file=a",
    "--ca-file=a --client-cert-auth=false",
  ]) {
    assert.equal(makeConfig(line(text)).clientTls.trustedCaFile, "a", text);
  }
  assert.throws(() => line("--ca-file=a --trusted-ca-file=b"), /join both files/);
  assert.throws(() => makeConfig(line("--ca-file=a --auto-tls")), /cannot be ignored safely/);
});

test("a file may have the types of older versions, and etcd's own structure for TLS", async () => {
  const flags = await file(`
auto-compaction-retention: 2
auto-compaction-mode: ""
log-output: [stdout]
discovery:
max-cluster-version: 3.5
PeerTLSInfo: { CRLFile: crl.pem, AllowedCN: member }`);
  const same =
    "--auto-compaction-retention=2 --log-outputs=stdout --max-cluster-version=3.5 " +
    "--peer-crl-file=crl.pem --peer-cert-allowed-cn=member";
  assert.deepEqual(effect(flags), effect(line(same)));
  assert.deepEqual(flags.unknownKeys, []);
});

test("an empty list of allowed names does not lift the limit of the older key", async () => {
  const flags = await file(`
PeerTLSInfo: { AllowedCN: member }
peer-transport-security: { allowed-cn: [] }
ClientTLSInfo: { AllowedHostname: app.example }
client-transport-security: { allowed-hostname: [] }`);
  const same = "--peer-cert-allowed-cn=member --client-cert-allowed-hostname=app.example";
  assert.deepEqual(effect(flags), effect(line(same)));
});

test("the cluster can be held only at a version that quord speaks", () => {
  assert.throws(() => makeConfig(line("--max-cluster-version=3.4")), /must be 3.5, 3.6 or 3.7/);
});

test("a hold at 3.5 needs the limit of learners that etcd 3.5 has", () => {
  for (const limit of [0, 2]) {
    const held = (at: string) =>
      makeConfig(line(`--max-cluster-version=${at} --max-learners=${limit}`));
    assert.throws(() => held("3.5"), /--max-learners must be 1/);
    assert.equal(held("3.6").learnersMax, limit);
  }
});

test("a configuration file does not make quord ignore the hold in silence", () => {
  assert.throws(() => line("--config-file=x --max-cluster-version=3.5"), /in the file/);
  assert.throws(
    () => parseFlags(["--config-file=x"], { ETCD_MAX_CLUSTER_VERSION: "3.5" }),
    /in the file/,
  );
});
