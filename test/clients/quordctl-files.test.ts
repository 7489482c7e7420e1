/** `export`, `import` and `run` against real servers: quord, and etcd with TLS if it is built. */
import assert from "node:assert/strict";
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { constants, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test, type TestContext } from "node:test";
import { list, planImport } from "../../src/client/transfer/index.ts";
import { commit } from "../../src/commands/quordctl/commands/import-txn.ts";
import { reader } from "../../src/commands/quordctl/commands/stored-keys.ts";
import { Ctl } from "../../src/commands/quordctl/ctl.ts";
import { globalFlags } from "../../src/commands/quordctl/global-flags.ts";
import { type Run, runCtl } from "../../src/commands/quordctl/testkit.ts";
import { FlagSet } from "../../src/common/command-line/index.ts";
import { prefixRange } from "../../src/client/core/index.ts";
import { ctlProgram, type Kind, peer } from "../lib/binaries.ts";
import { Pki } from "../lib/pki.ts";
import { endWithUs, freePort, freshDir, type Member, startMember } from "../lib/processes.ts";
import { atTerminal } from "../lib/terminal.ts";
import { until } from "../lib/until.ts";

const FLAGS = ["--bcrypt-cost=4", "--max-txn-ops=32", "--max-request-bytes=300000"];
const CTL = ctlProgram("quord");

let member: Member;
/** The flags with which a command reaches the member. */
let access: string[];

async function start(kind: Kind): Promise<void> {
  const ports = { client: await freePort(), peer: await freePort() };
  let [endpoint, flags, tls] = [`http://127.0.0.1:${ports.client}`, FLAGS, [] as string[]];
  if (kind === "etcd") {
    const pki = new Pki();
    pki.issue("both", { subject: "/O=no-user" });
    const secure = `https://127.0.0.1:${await freePort()}`;
    flags = [...FLAGS, `--listen-client-urls=${endpoint},${secure}`, ...pki.serverFlags("both")];
    [endpoint, tls] = [secure, pki.clientFlags("both")];
  }
  member = await startMember(kind, { ports, flags });
  access = [`--endpoints=${endpoint}`, "--command-timeout=1m", "--dial-timeout=1m", ...tls];
}

function ctl(line: string, stdin = ""): Promise<Run> {
  return runCtl([...access, ...line.split(" ")], { stdin });
}

/** Both outputs of a command that must succeed. */
async function out(line: string, stdin = ""): Promise<string> {
  const run = await ctl(line, stdin);
  assert.equal(run.status, 0, run.err);
  return String(run.out) + run.err;
}

async function refusal(line: string, stdin = ""): Promise<string> {
  const run = await ctl(line, stdin);
  assert.equal(String(run.out), "");
  return `${run.status} ${run.err.trim()}`;
}

interface Pair {
  readonly key: string;
  readonly value?: string;
  readonly mod_revision: number;
  readonly lease?: number;
}

async function pairs(prefix: string): Promise<Pair[]> {
  return (JSON.parse(await out(`get ${prefix} --prefix -w json`)) as { kvs?: Pair[] }).kvs ?? [];
}

async function lease(): Promise<string> {
  return `--lease=${(await out("lease grant 7200")).split(" ")[1]}`;
}

const numbered = (count: number, value: string): string =>
  Array.from({ length: count }, (_, i) => `k${i}: ${value}\n`).join("");

async function checkRoundTrip(): Promise<void> {
  for (const name of ["", "/", "/a", "a", "a/", "a//b", "a/b", "__proto__/x", "\udcff/\0"])
    await out(`put odd/${name} ${name}`);
  const contents = async () => (await pairs("odd/")).map(({ key, value }) => [key, value]);
  const stored = await contents();
  const file = join(freshDir(), "odd.yml");
  writeFileSync(file, await out("export odd --format=yaml"));
  await out("del odd/ --prefix");
  await out(`import ${file} --prefix=odd`);
  assert.deepEqual(await contents(), stored);
  assert.match(await refusal("export odd/"), /^3 Error: below "odd\/", the key "\\xff\/\\x00" or/);
  assert.match(await refusal("export odd/a"), /^3 Error: the key "odd\/a" is the prefix itself/);
  for (const put of ["zk ", "zk/ ", "zk/db ", "zk/db/port 1"]) await out(`put ${put}`);
  assert.match(await out("export zk --format=env"), /^DB=.*\n# quord-key: db\/port\nDB_PORT=/m);
}

async function checkChanges(): Promise<void> {
  await out("import - --prefix=shop/", "same: 1\nold: 1");
  await out("put shop/level 1");
  await out(`put shop/lock 1 ${await lease()}`);
  await out("put shopping 1");
  const stored = await pairs("shop");
  const [line, file] = ["import - --prefix=shop --prune", "{same: 1, level: 1.10, new: 007}"];
  const sums = "1 added, 1 changed, 1 deleted, 1 unchanged, 1 kept for a lease";
  assert.equal(
    await out(`${line} --format=yaml --dry-run --keys-only=false`, file),
    `changed shop/level\n  - 1\n  + 1.10\nadded   shop/new\n  + 007\ndeleted shop/old\n  - 1\nDry run: ${sums}\n`,
  );
  for (const flag of ["-wsimple", "-wjson", "--in-parts"])
    assert.doesNotMatch(
      await out(`${line} --format=yaml --dry-run ${flag}`, file),
      /\+ 007|"value"/,
    );
  assert.deepEqual(await pairs("shop"), stored);
  assert.match(await out(`${line} --format=yaml`, file), new RegExp(`Revision \\d+: ${sums}\n$`));
  const [level, lock, added, ...rest] = await pairs("shop");
  assert.deepEqual([lock, ...rest], [stored[1], stored[3], stored[4]]);
  assert.equal(level!.mod_revision, added!.mod_revision);
  assert.match(await out(`${line} --format=yaml`, file), /^Nothing to do: /);
  const past = `export shop/ --format=env --allow=OLD --rev=${stored[4]!.mod_revision}`;
  assert.match(await out(past), /^# quord-key: old\nOLD=1\nKeys that are left out, .* lease: 1\n/);
  assert.doesNotMatch(await out("export shop/"), /lock/);
  assert.match(await out("export shop/ --skip-leased=false"), /lock/);
}

async function checkLeasedKeys(): Promise<void> {
  await out("put ttl/level debug --ttl=2h");
  const stored = await pairs("ttl/");
  const line = "import - --prefix=ttl/";
  for (const flags of ["--force", "--dry-run", "--in-parts", "--in-parts --dry-run"])
    for (const file of ["level: debug", "level: info\nworkers: 8"]) {
      const { status, err } = await ctl(`${line} ${flags}`, file);
      assert.equal(status, 1);
      assert.match(err, /(imported|refused): a lease .* "ttl\/level"\..* put KEY --ignore-value$/m);
    }
  assert.deepEqual(await pairs("ttl/"), stored);
  await out("put ttl/level --ignore-value");
  assert.match(await out(line, "level: info"), /1 changed/);
  assert.equal((await pairs("ttl/"))[0]!.lease, undefined);
}

async function checkLimits(): Promise<void> {
  await out("import - --prefix=many/", numbered(2500, "a"));
  assert.equal(new Set((await pairs("many/")).map((pair) => pair.mod_revision)).size, 1);
  assert.equal((await out("export many/ --format=yaml")).length, numbered(2500, "a").length);
  const oneMore = await out("import - --prefix=many/", numbered(2501, "a"));
  assert.match(oneMore, /1 added, 0 changed, 0 deleted, 2500 unchanged/);
  for (const [kilobytes, whose] of [
    [400, "the"],
    [1000, "the"],
    [3000, "this command, and of the"],
  ] as const) {
    assert.match(
      await refusal("import - --prefix=big/", `A=${"x".repeat(1000 * kilobytes)}`),
      new RegExp(
        `nothing was imported: .* too large: raise --max-request-bytes of ${whose} servers`,
      ),
    );
  }
}

async function checkParts(): Promise<void> {
  await out(`put parts/lock 1 ${await lease()}`);
  for (const key of ["parts/k1", "parts/k1-old"]) await out(`put ${key} 1`);
  const stored = await pairs("parts/");
  const [line, file] = ["import - --prefix=parts/", numbered(120, "x".repeat(4000))];
  assert.match(await refusal(line, file), /needs --in-parts/);
  assert.match(await out(`${line} --in-parts --prune --dry-run`, "k1: 2"), /1 changed, 1 deleted/);
  assert.deepEqual(await pairs("parts/"), stored);
  assert.match(await out(`${line} --in-parts`, file), /not atomic.*119 added, 1 changed, 0 del/s);
  assert.match(await out(`${line} --in-parts --prune`, file), /1 deleted, 120 unchanged, 1 kept/);
  assert.match(await out(`${line} --prune`, file), /^Nothing to do/);
}

async function checkConcurrentWrites(): Promise<void> {
  const flags = new FlagSet(globalFlags);
  flags.parse(access);
  const context = new Ctl(flags, {}, process, { watch: false });
  const client = await context.connect(undefined, { isQuiet: true });
  const wanted = [{ key: Buffer.from("race/a"), value: Buffer.from("imported") }];
  for (const meanwhile of ["put race/a other", "put race/b other", "del race/a"]) {
    const plan = await planImport(reader(context, client), wanted, Buffer.from("race/"));
    await out(meanwhile);
    const stored = await pairs("race/");
    assert.equal(await commit(context, client, plan), undefined, meanwhile);
    assert.deepEqual(await pairs("race/"), stored);
  }
  await out("put race/a other");
  const beforeLease = await planImport(reader(context, client), wanted, undefined);
  await out("put race/a --ignore-value --ttl=2h");
  assert.equal(await commit(context, client, beforeLease), undefined);
  await out("del race/a");
  // Another import that only prunes must not leave a mix of both files.
  for (const count of [2, 100]) {
    await out("import - --prefix=race/ --prune", numbered(count, "v"));
    const same = (await list(reader(context, client), prefixRange(Buffer.from("race/")))).pairs;
    const file = [...wanted, ...same];
    const plan = await planImport(reader(context, client), file, Buffer.from("race/"));
    await out("import - --prefix=race/ --prune", numbered(count - 1, "v"));
    assert.equal(await commit(context, client, plan), undefined);
    assert.deepEqual(await pairs("race/a"), []);
  }
  context.close();
  const files = [1, 2, 3, 4].map((n) => numbered(20 * n, `v${n}`));
  await Promise.all(files.map((file) => out("import - --prefix=race/ --prune", file)));
  const left = await pairs("race/");
  assert.deepEqual(
    new Set(left.map(({ value }) => atob(value!))),
    new Set([`v${left.length / 20}`]),
  );
}

async function checkRefusals(): Promise<void> {
  const documents = "a: 1\n---\na: 2";
  const [txt, hcl] = [join(freshDir(), "a.txt"), join(freshDir(), "a.hcl")];
  for (const file of [txt, hcl]) writeFileSync(file, "a=1");
  for (const [line, input, error] of [
    ["import - --prefix=shop/ --prune", "{}", /^128 Error: the file has no keys, so --prune/],
    ["import - --prefix=shop/", "", /^3 Error: nothing was imported: standard input is empty/],
    ["import - --prefix=shop/ --prune --force", "\n", /^3 .* is empty/],
    ["import - --prefix=shop --prune --force", "{}", /^128 .* quordctl del shop\/ --prefix$/],
    ["import - --prefix= --prune --force", "a: '[1]'", /^3 .*read as JSON.*whole store/s],
    ["import - --prefix= --prune", "a: 1", /^128 Error: with the prefix "", --prune/],
    ["import - --prefix=/ --prune", "a: 1", /^128 Error: with the prefix "\/", --prune/],
    ["import - --prefix=", '"": 1', /^3 Error: the name "" needs a prefix/],
    ["import -", "a: 1", /^1 Error: required flag\(s\) "prefix" not set/],
    [`import ${txt} --prefix=a/`, "", /^128 Error: the name a.txt shows no format/],
    [`import ${hcl} --prefix=a/`, "", /^128 Error: .hcl files are not supported/],
    ["import - --prefix=a/", "[db]\nport=1", /^3 .* add --format=toml, or --format=ini /],
    ["import - --prefix=a/ --repeated=all", "", /^128 .* must be refuse, list or last$/],
    ["import /no/a.json --prefix=a/", "", /^1 Error: open \/no\/a.json: no such file/],
    ["import - --prefix=a/", documents, /^3 Error: standard input, line 2, column 1: a second/],
    ["import - --prefix=a/ --document=3", documents, /the file ends before document 3$/],
  ] as const)
    assert.match(await refusal(line, input), error);
  assert.match(
    await out("import - --prefix=a/ --document=2 --dry-run --keys-only=false", documents),
    /\+ 2\n/,
  );
}

async function checkDumps(): Promise<void> {
  const file = "a: 1\nempty:\n!!binary /w==: !!binary /gA=";
  await out("import - --prefix=dump/", file);
  const get = (flags = "") => out(`get dump/ --prefix -w json${flags}`);
  const [dump, part] = [await get(), await get(" --limit=1")];
  const exported = await out("export dump/ --format=yaml");
  const inPlace = "--prefix=dump/ --strip-prefix=dump/ --prune";
  const similar = '{"kvs": [{"key": "name", "value": "shop"}]}';
  for (const [flags, input, error] of [
    ["--prefix=dump", dump, /would become "dump\/dump\/a": add --strip-prefix dump /],
    ["--prefix=other/ --prune", dump, /would become "other\/dump\/a"/],
    ["--prefix=a/ --strip-prefix=b/", dump, /"dump\/a" does not begin with/],
    ["--prefix=dump/ --strip-prefix= --prune", dump, /--prune would delete the original/],
    ["--prefix=dump/ --format=json --prune --force", dump, /--prune .* --format etcd/],
    ["--prefix=dump/ --format=yaml --prune", dump, /--prune .* --format etcd/],
    ["--prefix=raw/ --format=json", dump, /^3 .*--format etcd.*add --force/s],
    ["--prefix=", part, /lacks some keys.* --incomplete/],
    [`${inPlace} --force --incomplete`, part, /--prune would delete those/],
    [`${inPlace} --force`, await get(" --keys-only"), /no values/],
    [inPlace, await out("get none -w json"), /the file has no keys/],
    ["--prefix=a/", similar, /--format etcd .* --format json/],
  ] as const)
    assert.match(await refusal(`import - ${flags}`, input), error);
  assert.match(await out("import - --prefix=like/ --format=json", similar), /^added +like\/kvs\n/);
  assert.match(await out("import - --prefix=part/ --incomplete", part), /^added +part\/dump\/a\n/);
  assert.match(
    await out("import - --prefix=raw/ --format=json --force", dump),
    /raw\/kvs\n.*format etcd/,
  );
  assert.match(await out("import - --prefix=like/ --format=etcd", similar), /1 added/);
  const twice = "import - --prefix=dump/ --strip-prefix= --prune --force";
  assert.match(await out(twice, dump), /added +dump\/dump\/a\n/);
  for (const flags of ["--prefix=", "--prefix= --format=etcd", inPlace]) {
    await out("del dump/ --prefix");
    await out(`import - ${flags}`, dump);
    assert.equal(await out("export dump/ --format=yaml"), exported);
  }
  await out(`put dump/held 1 ${await lease()}`);
  assert.match(await out("import - --prefix=leased/", await get()), /they had a lease: 1\n/);
  assert.equal(await out("get leased/dump/held"), "");
  const consul = '[{"key": "consul/a", "flags": 7, "value": "MQ=="}]';
  assert.match(await out("import - --prefix=", consul), /^added +consul\/a\n.* flags: 1\n/);
  const folder = '[{"key":"c/","flags":0,"value":""}, {"key":"c/top","flags":0,"value":""}]';
  assert.match(await out("import - --prefix= --strip-prefix=c/", folder), /^added +top\n.*1 added/);
}

async function checkFileNames(): Promise<void> {
  const folder = freshDir();
  for (const [name, value] of [
    ["a.properties", '"A\t"'],
    ["a.toml", "A\t"],
    ["A.INI", "\\u0041\\t"],
    ["a.env.toml", "\\u0041\t"],
  ] as const) {
    writeFileSync(join(folder, name), 'V="\\u0041\\t"');
    await out(`import ${join(folder, name)} --prefix=named/`);
    assert.equal(await out("get named/V --print-value-only"), `${value}\n`);
  }
}

/** A shell in which `run` stands for `quordctl run` with the flags that reach the member. */
class Shell {
  readonly process: ChildProcessWithoutNullStreams;
  readonly closed: Promise<unknown[]>;
  output = "";

  constructor(script: string, { isAtTerminal = false } = {}) {
    const args = ["-c", `run() { exec ${CTL} run ${access.join(" ")} "$@"; }; ${script}`];
    const [program, words] = isAtTerminal ? atTerminal("sh", args) : ["sh", args];
    // Node adds its variable for coverage to each environment that does not name it.
    const env = { PATH: process.env["PATH"], NODE_V8_COVERAGE: undefined };
    this.process = spawn(program, words, { env });
    endWithUs(this.process);
    for (const stream of [this.process.stdout, this.process.stderr])
      stream.on("data", (chunk) => (this.output += chunk));
    this.closed = once(this.process, "close");
  }

  prints(text: string): Promise<void> {
    return until(() => this.output.includes(text));
  }
}

async function sh(script: string): Promise<string> {
  const shell = new Shell(script);
  const [status, signal] = await shell.closed;
  return `${status ?? signal} ${shell.output.trim()}`;
}

async function checkVariables(): Promise<void> {
  await out("import - --prefix=common/", "db: {host: a, port: 1}\npath: /bin:/usr/bin");
  await out("import - --prefix=app/", "db: {port: $(exit 1) 'é'}");
  const caller = "export DB_HOST=caller NODE_OPTIONS=--mine; cd /";
  const shown = await sh(`${caller}; run --env common,app --allow '*,PATH' -- env`);
  assert.deepEqual(
    shown
      .slice(2)
      .split("\n")
      .filter((line) => !/^(OLDPWD|SHLVL|_)=/.test(line))
      .toSorted(),
    ["DB_HOST=a", "DB_PORT=$(exit 1) 'é'", "NODE_OPTIONS=--mine", "PATH=/bin:/usr/bin", "PWD=/"],
  );
  assert.match(await sh("run --env app,typo -- true"), /^0 .*no key below "typo\/" sets a/);
  assert.match(
    await sh("run --env app echo -w json"),
    /^128 Error: "echo" was not started.* put -- before/,
  );
  assert.equal(await sh("run --env app -- echo -w json"), "0 -w json");
  for (const key of ["", "user/", "proxy", "proxy/port"]) await out(`put marked/${key} `);
  const marked = "export USER=u PROXY=p; run --env marked -- sh -c 'echo $USER,${PROXY-unset}'";
  assert.equal(await sh(marked), "0 u,");
  await out(`put long/a ${"x".repeat(128 * 1024)}`);
  for (const [line, error] of [
    ["common/ true", /^3 Error: below "common\/", the key "path" would set PATH/],
    ["nothing/ true", /^1 Error: no key below "nothing\/" sets a variable/],
    ["long/ true", /^126 Error: the variable "A" has 128 KiB or more/],
    ["app/ no-such-program", /^127 .*no-such-program.*not found/],
    ["app/ /etc/passwd", /^126 .*Permission denied/],
  ] as const)
    assert.match(await sh(`run --env ${line}`), error);
}

async function checkNames(): Promise<void> {
  const file = "TF_VAR_region=eu\nlower=1\nSAME=2\n";
  const imported = await out("import - --prefix=names/", file);
  assert.match(imported, /quordctl: as a variable, lower becomes LOWER; run and /);
  assert.equal(await sh("run --env names -- printenv TF_VAR_REGION TF_VAR_region"), "0 eu\neu");
  const bothNames = String((await ctl("export names --format=env")).out);
  assert.match(bothNames, /^TF_VAR_REGION=eu\nTF_VAR_region=eu$/m);
  const again = "import - --prefix=names --format=env --prune";
  assert.match(await out(again, bothNames), /Nothing to do/);
  assert.match(await refusal(again, bothNames.replace("region=eu", "region=us")), /^3 .* already/);
  const kept = "run --env names --keep-case -- printenv TF_VAR_region lower";
  assert.equal(await sh(kept), "0 eu\n1");
  await out("put names/db/max.size 3");
  const exported = await ctl("export names --format=env --keep-case");
  assert.match(String(exported.out), /^TF_VAR_region=eu\n.*\ndb_max_size=3\n/m);
  assert.equal(exported.err, "quordctl: as a variable, db/max.size becomes db_max_size\n");
  assert.match(
    await out("import - --prefix=names/ --prune", String(exported.out)),
    /Nothing to do/,
  );
  await out("put names/http_proxy x");
  assert.match(await sh(kept), /^3 .*would set http_proxy, which can take over/);
}

async function checkFrameworks(): Promise<void> {
  await out("import - --prefix=java/", "spring: {hosts: [a, b]}\nlog: {org.Cart: debug}");
  await out("import - --prefix=eu/ --format=properties", "spring.hosts[0]=c\n%dev.port=1");
  const file = "log.org.Cart=debug\nspring.hosts[0]=a\nspring.hosts[1]=b\n";
  assert.equal(await out("export java --format=properties"), file);
  assert.match(await sh("run --env java -- true"), /^3 .*SPRING_HOSTS is a list.*--for spring/s);
  assert.match(await sh("run --env java --force -- true"), /^0 /);
  assert.match(await sh("run --env eu -- true"), /^3 .*makes no variable.*--for quarkus/);
  assert.equal(
    await sh("run --for spring --env java,eu --allow 'L*,S*' -- printenv SPRING_APPLICATION_JSON"),
    '0 {"log.org.Cart":"debug","spring.hosts[0]":"c"}',
  );
  const shown = "$_DEV_PORT,$LOG__ORG_CART_,$SPRING_HOSTS_0_,$SPRING_HOSTS_1_";
  const quarkus = `run --for quarkus --env java,eu -- sh -c 'echo ${shown}'`;
  assert.match(await sh(quarkus), /^3 Error: .*org\.Cart.* lose their case.*\n.* add --force\.$/);
  assert.equal(await sh(quarkus.replace("run", "run --force")), "0 1,debug,c,");
  await out("put eu/ld%preload x");
  assert.match(await sh(quarkus), /^3 .*would set LD_PRELOAD/);
}

async function checkInheritance(t: TestContext): Promise<void> {
  if (process.platform !== "linux") return t.skip("reads /proc");
  const state = "grep -h -e SigIgn -e SigBlk -e flags /proc/self/status /proc/self/fdinfo/[012]";
  const program = `sh -c '${state}; ulimit -n; ls /dev/fd/; echo $((LISTEN_PID - $$)); exit 7'`;
  for (const caller of [":", "trap '' HUP INT QUIT PIPE; ulimit -Sn 99", "exec 3<&0 7>&1"]) {
    const setUp = `${caller}; export LISTEN_PID=$$`;
    const direct = await sh(`${setUp}; exec ${program}`);
    assert.equal(await sh(`${setUp}; run --env app/ -- ${program}`), direct);
  }
  assert.equal(await sh("run --env app/ -- sh -c 'test $$ = $0 && kill $$' $$"), "SIGTERM ");
}

/** The program has a child that outlives SIGTERM. */
async function checkRestarts(): Promise<void> {
  await out("put live/n 1");
  // A child that has only just begun does not ignore SIGINT yet, so `kill` may find none.
  const program = `sh -c '(trap "" TERM; exec sleep 600) & trap "kill -9 $! 2>&-; exit 9" INT; echo "$N:$!."; wait'`;
  const shell = new Shell(
    `run --env live/ --restart --restart-within=0s --stop-timeout=50ms -- ${program}`,
  );
  await shell.prints("1:");
  await out("put live/n 1");
  await out("put live/ld_preload x");
  await shell.prints('keeps its variables: below "live/", the key "ld_preload"');
  await out("import - --prefix=live/ --prune", "n: 2");
  await shell.prints("2:");
  shell.process.kill("SIGINT");
  // The outputs close only when all children that hold them have ended.
  assert.deepEqual(await shell.closed, [9, null]);
  assert.match(shell.output, /^1:\d+\.\n.*\nquordctl: restarting for N\n2:\d+\.\n$/);
}

async function checkUsers(): Promise<void> {
  for (const line of ["user add root:r", "user add u:p", "role add r", "user grant-role u r"])
    await out(line);
  await out("role grant-permission r readwrite app/ --prefix");
  await out("auth enable");
  await out("import - --prefix=app --prune --user=u:p", numbered(100, "v"));
  assert.match(await refusal("import - --prefix=shop --user=u:p", "a: 1"), /permission denied/);
  const exported = await ctl("export app --user=u", "p\n");
  assert.deepEqual([JSON.parse(String(exported.out)).k1, exported.err], ["v", "Password: \n"]);
  const secrets = "export ETCDCTL_USER=u ETCDCTL_PASSWORD=p";
  assert.equal(await sh(`${secrets}; run --env app -- sh -c 'echo $K1; env | grep ETCD'`), "1 v");
  const program =
    "sh -c 'echo $K1?; read line </dev/tty; echo $line$line; grep flags /proc/self/fdinfo/0'";
  const shell = new Shell(`run --user=u --env app -- ${program}`, { isAtTerminal: true });
  for (const [question, answer] of [
    ["Password: ", "p\r"],
    ["v?", "typed\r"],
  ] as const) {
    await shell.prints(question);
    shell.process.stdin.write(answer);
  }
  await shell.closed;
  const [, flags] = /typedtyped\s+flags:\s+(\d+)/.exec(shell.output)!;
  assert.equal(parseInt(flags!, 8) & constants.O_NONBLOCK, 0);
}

test("export and run say why the cluster gave no answer", async () => {
  const nowhere = [`--endpoints=127.0.0.1:${await freePort()}`, "--command-timeout=2s"];
  const runs = ["export a", "run --env a -- true"].map((line) =>
    runCtl([...nowhere, ...line.split(" ")]),
  );
  for (const { err } of await Promise.all(runs))
    assert.match(err, /^Error: context deadline exceeded: .*127\.0\.0\.1.*connection refused/);
});

test("an import that no nesting fits into --max-txn-ops is refused with what it needs", async () => {
  const strict = await startMember("quord", { flags: ["--max-txn-ops=5"] });
  access = [`--endpoints=${strict.endpoint}`, "--command-timeout=1m"];
  assert.equal(
    await refusal("import - --prefix=a/", numbered(9, "v")),
    "1 Error: nothing was imported: the file needs --in-parts, which is not atomic, or a higher limit; " +
      "one transaction of 9 keys needs --max-txn-ops=6 or more on the servers",
  );
  await out("import - --prefix=a/", numbered(6, "v"));
  assert.match(await out("import - --prefix=b/ --in-parts", numbered(9, "v")), /9 added/);
  await strict.stop();
});

for (const kind of ["quord", "etcd"] as const) {
  describe(`against ${kind}`, { skip: kind === "etcd" && peer("etcd") === undefined }, () => {
    before(() => start(kind));
    after(() => member.stop());
    test("export and import give back any keys, or name the one that does not fit", checkRoundTrip);
    test("import writes only what differs, in one revision", checkChanges);
    test("import refuses keys that have a lease, and names a way out", checkLeasedKeys);
    test("import nests its operations, and names the limit of bytes", checkLimits);
    test("import --in-parts takes more than one transaction does", checkParts);
    test("import changes nothing behind another's write, and tries again", checkConcurrentWrites);
    test("import prunes nothing by accident, and says what is wrong", checkRefusals);
    test("import brings back the keys of a dump, and harms none by surprise", checkDumps);
    test("import takes the format from the name of a file", checkFileNames);
    test("run sets the keys on top of the caller's variables, or refuses", checkVariables);
    if (kind === "quord")
      test("names keep their case on request, or are said to change", checkNames);
    if (kind === "quord") test("Spring and Quarkus get lists and any names", checkFrameworks);
    if (kind === "quord") test("run becomes the program, in the caller's state", checkInheritance);
    test("run --restart ends the whole group for a good change, and only then", checkRestarts);
    test("a user needs only the prefix, and no password reaches a file or a program", checkUsers);
  });
}
