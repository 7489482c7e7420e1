import assert from "node:assert/strict";
import { statSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { op } from "../../../../src/client/sdk/index.ts";
import { until } from "../../../lib/until.ts";
import { oneMember } from "../../sdk/stage.ts";
import { fails, RELOAD, Stage } from "./stage.ts";

const member = await oneMember();
const HOSTS = "{% for s in services %}[{{ s[1] | map: 'host' | join }}]{% endfor %}";

/** Registers an instance of a second service, whose name this returns. */
async function addOther(stage: Stage, address: string): Promise<string> {
  const name = `${stage.service}-other`;
  await stage.store.put(`services/${name}/${address}`, JSON.stringify({ Addr: address }));
  return name;
}

describe("what a template reads", { concurrency: true }, () => {
  test("a later prefix wins, and a map makes each prefix a folder", async (t) => {
    const stage = new Stage(t, member);
    const [a, b, empty] = ["a", "b", "c"].map((name) => stage.prefix + name) as [
      string,
      string,
      string,
    ];
    stage.write("source", "{{ keys | json }}");
    for (const key of ["a/x", "a/y", "b/x"]) await stage.keys.put(key, key);
    await stage.once({ prefix: [a, b, empty] });
    assert.equal(stage.read("out"), '{"x":"b/x","y":"a/y"}');
    await stage.once({ prefix: { one: a, two: b } });
    assert.equal(stage.read("out"), '{"one/x":"a/x","one/y":"a/y","two/x":"b/x"}');
    await fails(stage.start({ prefix: { a, empty } }), /^keys under ".*c\/": 0, min-keys: 1$/);
    stage.write("source", "{{ keys.three.x | default: 1 }}");
    assert.throws(() => stage.load({ prefix: { one: a } }), /no prefix has the name three/);
  });

  test("several prefixes show one revision", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", "{{ keys.a }} {{ keys.b }}\n");
    const prefix = [`${stage.prefix}1`, `${stage.prefix}2`];
    const running = stage.start({ prefix, delayMs: 0, check: ["sh", "-c", "cat {file} >> all"] });
    let n = 0;
    while (running.writes < 4 && n < 100_000) {
      await stage.keys
        .txn()
        .do(op.put("1/a", `${++n}`), op.put("2/b", `${n}`))
        .commit();
    }
    await stage.shows("out", `${n} ${n}\n`);
    assert.match(stage.read("all")!, /^(?:(\d+) \1\n){4,}$/);
  });

  test("an empty service holds back only itself, also after a restart", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", HOSTS);
    for (const address of ["a:1", "b:1", "c:1"]) await stage.register(address);
    const other = await addOther(stage, "x:1");
    const options = { prefix: undefined, services: [stage.service, other] };
    const first = stage.start(options);
    await stage.shows("out", "[a b c][x]");
    await stage.store.delete(`services/${other}/x:1`);
    await stage.withdraw("a:1");
    await stage.shows("out", "[b c][x]");
    assert.match(first.problem!, /^healthy instances of .*-other: 0, min-instances: 1$/);
    await until(() => stage.read(".out.quord-services")?.includes("x:1") === true);
    await first.close();

    const second = stage.start(options);
    await stage.withdraw("b:1");
    await stage.shows("out", "[c][x]");
    await assert.rejects(stage.once(options, { timeoutMs: 20 }), /-other: 0, min-instances: 1$/);
    await addOther(stage, "y:1");
    await stage.shows("out", "[c][y]");
    assert.equal(second.problem, undefined);
  });

  test("a service without a last list is empty, or holds back only its own file", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", HOSTS);
    stage.write(".out.quord-services", '{"version":1,"services":{"never":[{"address":"; x"}]}}');
    await stage.register("a:1");
    const options = { prefix: undefined, services: [stage.service, "never"], reload: RELOAD };
    const strict = { ...options, minInstances: 1, target: join(stage.dir, "strict") };
    const [, waiting] = stage.startGroup([options, strict]);
    await stage.shows("reloads", "[a][]");
    assert.match(waiting!.problem!, /^healthy instances of never: 0/);
    assert.equal(stage.read("strict"), undefined);
  });

  test("without a list of services it sees all that have instances", async (t) => {
    const stage = new Stage(t, await oneMember());
    stage.write("source", HOSTS);
    await fails(stage.start({ prefix: undefined }), /^healthy instances of any service: 0/);
    await Promise.all([stage.register("a:1"), addOther(stage, "x:1")]);
    await stage.shows("out", "[a][x]");
    await stage.withdraw("a:1");
    await stage.shows("out", "[x]");
  });

  test("it sees the named variables, and follows secret files, which no message shows", async (t) => {
    const stage = new Stage(t, member);
    stage.write("source", "{{ env | names | join }} {{ vars.zone }} {{ files.password | shell }}");
    const files = { password: join(stage.dir, "secret") };
    const options = { prefix: undefined, env: ["PATH", "NOT_SET"], vars: { zone: "eu" }, files };
    const running = stage.start({ ...options, check: ["sh", "-c", "! grep wrong {file}"] });
    await fails(running, /secret: no such file or directory$/);
    stage.write("secret", "\ufeffone\r\n");
    await stage.shows("out", "PATH eu 'one'");
    assert.equal(statSync(stage.target).mode & 0o777, 0o600);
    stage.write("secret", "wrong'secret\n");
    await fails(running, /^check: exit status 1: PATH eu '…'\\''…'$/);
    const { diff } = await stage.once(options, { isDryRun: true });
    assert.match(diff, /^[^\n]*out differs; [^\n]*\n$/);
  });
});
