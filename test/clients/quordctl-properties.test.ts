/** Commands say when they change what a Java program reads, against a real member. */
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

const importOf = (prefix: string, file: string, flags = ""): Promise<string> =>
  said(`import - --prefix=${prefix} --format=properties ${flags}`.trim(), file);

test("an import names the stored keys that set what its file sets", async () => {
  await said("import - --prefix=a/", YAML);
  for (const [file, key, isRefused] of [
    ["shop.workers=8", "workers", true],
    ["shop.workers=4", "workers", false],
    ["shop.max-size=2", "maxSize", false],
    ["SHOP_WORKERS=8", "workers", false],
    ["shop.hosts[0]=a", "hosts", false],
    ["shop.hosts=c", "hosts", false],
    ["shop.routes[1].id=c", "routes", true],
  ] as const) {
    const warning = await importOf("a/", file, "--dry-run");
    assert.match(warning, new RegExp(`which stay: "a/shop/${key}"; .*--prune.*quordctl put`), file);
    assert.equal(warning.includes("no program can read"), isRefused, file);
  }
  assert.match(await importOf("a/", "shop.workers=8", "--in-parts"), /"a\/shop\/workers"/);
  assert.match(await said("import - --prefix=a/", YAML), /which stay: "a\/shop.workers"/);
  assert.equal(await importOf("a/", "shop.workers=9", "--prune"), "");
});

test("an import names the items that a shorter list leaves behind, and nothing else", async () => {
  await importOf("b/", "hosts[0]=a\nhosts[1]=b\ncodes[404]=x\nport=1");
  assert.equal(await importOf("b/", "hosts[1]=c\ncodes[500]=y\nport=2\nport.admin=3"), "");
  assert.match(await importOf("b/", "hosts[0]=c"), /which stay: "b\/hosts\[1]";/);
});

test("an import says when its own file sets one property twice", async () => {
  assert.match(await said("import - --prefix=c/", "a.b: 1\na: {b: 2}"), /both set "a.b"/);
});

test("a put is one request, and warns of a value that is no settings file", async () => {
  const reads = async (): Promise<string | undefined> => {
    const metrics = await (await fetch(`http://${member.endpoint}/metrics`)).text();
    return /^grpc_server_started_total\{grpc_method="Range".* (\d+)$/m.exec(metrics)?.[1];
  };
  await said("get d/any");
  const before = await reads();
  assert.equal(await said("put d/web1.example.com 10.0.0.7"), "");
  assert.equal(await said("put d/shop.tags", '["a", "b"]'), "");
  assert.equal(await said("put d/application.yaml", "workers: 4\n"), "");
  assert.match(
    await said("put d/application.yaml application.yaml"),
    /^Warning: .* name of a file/,
  );
  assert.equal(await said("put d/application.yaml --ignore-value"), "");
  assert.ok(before !== undefined);
  assert.equal(await reads(), before);
});

test("an export says when Quarkus would not find its names", async () => {
  await said("import - --prefix=e/", "log: {org.shop: debug}");
  assert.equal(await said("export e/ --format=properties"), "");
  await said("import - --prefix=e/", "quarkus: {port: 1}");
  assert.match(await said("export e/ --format=properties"), /does not find "log\/org.shop"/);
});

test("run says when an earlier prefix's rule comes first, and checks each profile's name", async () => {
  const runFor = (framework: string, prefixes: string) =>
    run(ctlProgram("quord"), [...access, "run", `--for=${framework}`, `--env=${prefixes}`, "true"]);
  await importOf("f/", "paths[/**]=open");
  await importOf("g/", "paths[/staff/**]=closed");
  assert.match((await runFor("spring", "f/,g/")).stderr, /"paths\[\/\*\*]" now comes before/);
  assert.equal((await runFor("spring", "f/")).stderr, "");
  await importOf("h/", "%prod,java.options=x");
  assert.match((await runFor("quarkus", "h/")).stderr, /would set _JAVA_OPTIONS/);
});

test("run says when --allow passes a setting of Quarkus without its value for a profile", async () => {
  const warningsFor = async (allowed: string): Promise<string> => {
    const words = ["run", "--for=quarkus", "--env=j/", `--allow=${allowed}`, "true"];
    return (await run(ctlProgram("quord"), [...access, ...words])).stderr;
  };
  await importOf("j/", "shop.pay=test\n%prod.shop.pay=live\n%a,b.shop.tax=1\n%prod.other=1");
  await said("import - --prefix=j/", '"%dev": {shop: {hosts: [a]}}');
  const names = '"_A_B_SHOP_TAX", "_DEV_SHOP_HOSTS", "_PROD_SHOP_PAY"';
  assert.match(await warningsFor("SHOP_*"), new RegExp(`^Warning: .* also allow ${names}\n$`));
  assert.equal(await warningsFor("SHOP_*,_A_B_SHOP_*,_DEV_SHOP_*,_PROD_SHOP_*"), "");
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

test("an import that reaches no member does not wait again for its warnings", async () => {
  const gone = await startMember("quord");
  await gone.stop();
  const line = [`--endpoints=${gone.endpoint}`, "--command-timeout=100ms", "import", "-"];
  const { status, err } = await runCtl([...line, "--prefix=g/"], { stdin: "a.b: 1\na: {b: 2}" });
  assert.equal(status, 1);
  assert.doesNotMatch(err, /Warning/);
});
