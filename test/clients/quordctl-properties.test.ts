/** Commands refuse to change what a Java program reads, against a real member. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { runCtl } from "../../src/commands/quordctl/testkit.ts";
import { ctlProgram } from "../lib/binaries.ts";
import { type Member, run, startMember } from "../lib/processes.ts";

const YAML = "shop: {workers: 4, maxSize: 1, hosts: [a, b], routes: [{id: a}, {id: b}]}";

let member: Member;
let access: string[];

before(async () => {
  member = await startMember("quord", { flags: ["--bcrypt-cost=4"] });
  access = [`--endpoints=${member.endpoint}`, "--command-timeout=1m", "--dial-timeout=1m"];
});
after(() => member.stop());

/** The standard error of a command that must succeed, without the summary of an import. */
async function said(line: string, stdin = ""): Promise<string> {
  const { status, err } = await runCtl([...access, ...line.split(" ")], { stdin });
  assert.equal(status, 0, err);
  return err.replace(/^Revision \d+: .*\n/m, "");
}

/** The standard error of a command that must be refused, and must change no key. */
async function refused(line: string, stdin = ""): Promise<string> {
  const keys = async () => String((await runCtl([...access, "get", "", "--prefix"])).out);
  const before = await keys();
  const { status, out, err } = await runCtl([...access, ...line.split(" ")], { stdin });
  assert.deepEqual([status, String(out), await keys()], [3, "", before], err);
  return err;
}

const importLine = (prefix: string, flags = ""): string =>
  `import - --prefix=${prefix} --format=properties ${flags}`.trim();
const importOf = (prefix: string, file: string, flags = ""): Promise<string> =>
  said(importLine(prefix, flags), file);

test("an import whose keys would mean something else stores nothing, unless it is forced", async () => {
  const file = "port=1\npaths[/admin/**]=staff\npaths[/**]=open";
  for (const flags of ["", "--dry-run", "--in-parts", "--prune"])
    assert.match(await refused(importLine("k/", flags), file), /order of a map.*\n.* --force/);
  assert.match(await importOf("k/", file, "--force"), /^Warning: .*order of a map/);
});

test("an import is refused for the stored keys that set what its file sets", async () => {
  await said("import - --prefix=a/", YAML);
  for (const [file, key, isUnreadable] of [
    ["shop.max-size=2", "maxSize", false],
    ["SHOP_WORKERS=8", "workers", false],
    ["shop.hosts[0]=a", "hosts", false],
    ["shop.hosts[0]=a\nshop.hosts[1]=b\nshop.hosts[2]=c", "hosts", false],
    ["shop.routes[1].id=c", "routes", true],
  ] as const) {
    const error = await refused(importLine("a/"), file);
    assert.match(error, new RegExp(`would stay: "a/shop/${key}"; .*--prune.*quordctl put`), file);
    assert.equal(error.includes("no program could read"), isUnreadable, file);
  }
  for (const flags of ["--in-parts", "--dry-run"])
    assert.match(await refused(importLine("a/", flags), "shop.max-size=2"), /"a\/shop\/maxSize"/);
  assert.equal(await importOf("a/", "shop.max-size=2", "--force"), "");
  assert.match(await refused("import - --prefix=a/", YAML), /would stay: "a\/shop.max-size"/);
  assert.equal(await importOf("a/", "shop.max-size=3", "--prune"), "");
});

const output = async (line: string): Promise<string> =>
  String((await runCtl([...access, ...line.split(" ")])).out);

test("a folder that is exported as properties and imported again is not written", async () => {
  await said("import - --prefix=r/", `${YAML}\nnone: []\ndb: {user: null, ports: [1, "2"]}`);
  const before = await output("get r/ --prefix -w json");
  const file = await output("export r/ --format=properties");
  for (const flags of ["", "--prune", "--in-parts", "--force"]) await importOf("r/", file, flags);
  assert.equal(await output("get r/ --prefix -w json"), before);
});

test("an edited property goes into the key that sets it, also if the format is guessed", async () => {
  await said("import - --prefix=s/", "db: {port: 1, host: a, old: x}");
  await importOf("s/", "db.host=a\ndb.pool=5\ndb.port=2", "--prune");
  await said("import - --prefix=s/", "db.host=b");
  assert.equal(await output("get s/ --prefix"), "s/db.pool\n5\ns/db/host\nb\ns/db/port\n2\n");
});

test("a key of the property's own name comes before another key that sets it", async () => {
  for (const value of ["1", "2", ""])
    for (const flags of ["--force", "--prune"]) {
      await said("put u/db/port 1");
      await said("put u/db.port 0");
      await importOf("u/", `db.port=${value}`, flags);
      const other = flags === "--force" ? "u/db/port\n1\n" : "";
      assert.equal(await output("get u/ --prefix"), `u/db.port\n${value}\n${other}`);
    }
});

test("a property is not written into a key that marks a folder", async () => {
  assert.equal((await runCtl([...access, "put", "v/cache/", ""])).status, 0);
  await importOf("v/", "cache=on");
  assert.equal(await output("get v/ --prefix"), "v/cache\non\nv/cache/\n\n");
});

test("a name of MicroProfile and its variable are one setting", async () => {
  await importOf("w/", "stock/mp-rest/url=a");
  const error = await refused("import - --prefix=w/ --format=env", "STOCK_MP_REST_URL=b");
  assert.match(error, /would stay: "w\/stock\/mp-rest\/url"/);
});

test("a property stays out of a stored key in which it would mean something else", async () => {
  await said("import - --prefix=t/", 'db: {rule: x}\npaths: {"[/a/**]": staff}');
  // In a nested key, this text would be a list.
  assert.match(await refused(importLine("t/"), "db.rule=[1, 2]"), /would stay: "t\/db\/rule"/);
  // The key `paths/[/a/**]` would come before the new key `paths[/a/$/**]`.
  const rules = "paths[/a/$/**]=root\npaths[/a/**]=staff";
  assert.match(await refused(importLine("t/"), rules), /would stay: "t\/paths\//);
});

test("an import is refused for the items that a shorter list would leave behind", async () => {
  await importOf("b/", "hosts[0]=a\nhosts[1]=b\ncodes[404]=x\nport=1");
  assert.equal(await importOf("b/", "hosts[1]=c\ncodes[500]=y\nport=2\nport.admin=3"), "");
  assert.match(await refused(importLine("b/"), "hosts[0]=c"), /would stay: "b\/hosts\[1]";/);
});

test("an import is refused if its own file sets one property twice", async () => {
  assert.match(await refused("import - --prefix=c/", "a.b: 1\na: {b: 2}"), /both set "a.b"/);
});

test("a put is one request", async () => {
  const reads = async (): Promise<string | undefined> => {
    const metrics = await (await fetch(`http://${member.endpoint}/metrics`)).text();
    return /^grpc_server_started_total\{grpc_method="Range".* (\d+)$/m.exec(metrics)?.[1];
  };
  await said("get d/any");
  const before = await reads();
  assert.equal(await said("put d/web1.example.com 10.0.0.7"), "");
  assert.equal(await said("put d/shop.tags", '["a", "b"]'), "");
  assert.equal(await said("put d/application.yaml", "workers: 4\n"), "");
  assert.equal(await said("put d/application.yaml --ignore-value"), "");
  assert.ok(before !== undefined);
  assert.equal(await reads(), before);
});

test("no file of properties is made in which Quarkus would not find its names", async () => {
  const fileOf = (prefix: string) =>
    fetch(`http://${member.endpoint}/v1/keys/${prefix}.properties`);
  await said("import - --prefix=e/", "log: {org.shop: debug}\nmp: {appId: a}");
  assert.equal(await said("export e/ --format=properties"), "");
  assert.equal((await fileOf("e/")).status, 200);
  await said("import - --prefix=e/", "quarkus: {port: 1}");
  const withSlashes = "a.B/pay/Retry/delay=1\nstock/mp-rest/url=a\n";
  await importOf("l/", withSlashes);
  assert.equal(await (await fileOf("l/")).text(), withSlashes);
  await importOf("l/", "Retry/delay=1");
  for (const [prefix, key] of [
    ["e/", "log/org.shop"],
    ["l/", "Retry/delay"],
  ] as const) {
    const error = await refused(`export ${prefix} --format=properties`);
    assert.ok(error.includes(`does not find "${key}"`), error);
    assert.equal((await fileOf(prefix)).status, 409);
  }
});

/** The exit status of `run`, what its program has printed, and the standard error. */
async function started(flags: string): Promise<string> {
  const words = [...access, "run", ...flags.split(" "), "echo", "started"];
  const { code, stdout, stderr } = await run(ctlProgram("quord"), words);
  return `${code} ${stdout}${stderr}`;
}

test("run refuses an earlier prefix's rule that comes first, and checks each profile's name", async () => {
  await importOf("f/", "paths[/**]=open");
  await importOf("g/", "paths[/staff/**]=closed");
  for (const flags of ["", " --restart"]) {
    const refusal = await started(`--for=spring --env=f/,g/${flags}`);
    assert.match(refusal, /^3 Error: .*"paths\[\/\*\*]" would come before.*\n.* --force/);
  }
  assert.equal(await started("--for=spring --env=f/,g/ --force"), "0 started\n");
  assert.equal(await started("--for=spring --env=f/"), "0 started\n");
  await importOf("h/", "%prod,java.options=x");
  assert.match(await started("--for=quarkus --env=h/ --force"), /would set _JAVA_OPTIONS/);
});

test("run refuses an --allow that passes a setting of Quarkus without its value for a profile", async () => {
  const allowing = (names: string) => started(`--for=quarkus --env=j/ --allow=${names}`);
  await importOf("j/", "shop.pay=test\n%prod.shop.pay=live\n%a,b.shop.tax=1\n%prod.other=1");
  await said("import - --prefix=j/", '"%dev": {shop: {hosts: [a]}}');
  const names = '"_A_B_SHOP_TAX", "_DEV_SHOP_HOSTS", "_PROD_SHOP_PAY"';
  assert.match(await allowing("SHOP_*"), new RegExp(`^3 Error: .* also allow ${names}\n`));
  assert.equal(await allowing("SHOP_*,_A_B_SHOP_*,_DEV_SHOP_*,_PROD_SHOP_*"), "0 started\n");
});

test("a user who may not read the other keys hears nothing of the look at them", async () => {
  await said("import - --prefix=i/", YAML);
  for (const line of [
    "user add root:p",
    "user grant-role root root",
    "role add one",
    "role grant-permission one readwrite i/shop.workers i/shop.workerz",
    "user add one:p",
    "user grant-role one one",
    "auth enable",
  ])
    await said(line);
  assert.equal(await importOf("i/", "shop.workers=9", "--user=one:p"), "");
});

test("an import that reaches no member fails for that reason", async () => {
  const gone = await startMember("quord");
  await gone.stop();
  const line = [`--endpoints=${gone.endpoint}`, "--command-timeout=100ms", "import", "-"];
  const { status, err } = await runCtl([...line, "--prefix=g/"], { stdin: "a.b: 1\na: {b: 2}" });
  assert.equal(status, 1);
  assert.match(err, /^Error: context deadline exceeded/);
});
