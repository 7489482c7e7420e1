import assert from "node:assert/strict";
import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { op } from "../../../../src/client/sdk/index.ts";
import { until } from "../../../lib/until.ts";
import { oneMember } from "../../../lib/clients/fixture.ts";
import { fails, RELOAD, Fixture } from "./fixture.ts";

const member = await oneMember();
const HOSTS = "{% for s in services %}[{{ s[1] | map: 'host' | join }}]{% endfor %}";

/** Registers an instance of a second service, whose name this returns. */
async function addOther(fixture: Fixture, address: string): Promise<string> {
  const name = `${fixture.service}-other`;
  await fixture.store.put(`services/${name}/${address}`, JSON.stringify({ Addr: address }));
  return name;
}

describe("what a template reads", { concurrency: true }, () => {
  test("a later prefix wins, and a map makes each prefix a folder", async (t) => {
    const fixture = new Fixture(t, member);
    const [a, b, empty] = ["a", "b", "c"].map((name) => fixture.prefix + name) as [
      string,
      string,
      string,
    ];
    fixture.write("source", "{{ keys | json }}");
    for (const key of ["a/x", "a/y", "b/x"]) await fixture.keys.put(key, key);
    await fixture.once({ prefix: [a, b, empty] });
    assert.equal(fixture.read("out"), '{"x":"b/x","y":"a/y"}');
    await fixture.once({ prefix: { one: a, two: b } });
    assert.equal(fixture.read("out"), '{"one/x":"a/x","one/y":"a/y","two/x":"b/x"}');
    await fails(fixture.start({ prefix: { a, empty } }), /^keys under ".*c\/": 0, min-keys: 1$/);
    fixture.write("source", "{{ keys.three.x | default: 1 }}");
    assert.throws(() => fixture.load({ prefix: { one: a } }), /no prefix has the name three/);
  });

  test("several prefixes show one revision", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", "{{ keys.a }} {{ keys.b }}\n");
    const prefix = [`${fixture.prefix}1`, `${fixture.prefix}2`];
    const running = fixture.start({ prefix, delayMs: 0, check: ["sh", "-c", "cat {file} >> all"] });
    let n = 0;
    while (running.writes < 4 && n < 100_000) {
      await fixture.keys
        .txn()
        .do(op.put("1/a", `${++n}`), op.put("2/b", `${n}`))
        .commit();
    }
    await fixture.shows("out", `${n} ${n}\n`);
    assert.match(fixture.read("all")!, /^(?:(\d+) \1\n){4,}$/);
  });

  test("an empty service holds back only itself, also after a restart", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", HOSTS);
    for (const address of ["a:1", "b:1", "c:1"]) await fixture.register(address);
    const other = await addOther(fixture, "x:1");
    const options = { prefix: undefined, services: [fixture.service, other] };
    const first = fixture.start(options);
    await fixture.shows("out", "[a b c][x]");
    await fixture.store.delete(`services/${other}/x:1`);
    await fixture.withdraw("a:1");
    await fixture.shows("out", "[b c][x]");
    assert.match(first.problem!, /^healthy instances of .*-other: 0, min-instances: 1$/);
    const lists = await fixture.own("services");
    await until(() => fixture.read(lists)?.includes("x:1") === true);
    await first.close();

    const second = fixture.start(options);
    await fixture.withdraw("b:1");
    await fixture.shows("out", "[c][x]");
    await assert.rejects(fixture.once(options, { timeoutMs: 20 }), /-other: 0, min-instances: 1$/);
    await addOther(fixture, "y:1");
    await fixture.shows("out", "[c][y]");
    assert.equal(second.problem, undefined);
  });

  test("a service without a last list is empty, or holds back only its own file", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", HOSTS);
    fixture.write(
      await fixture.own("services"),
      '{"version":1,"services":{"never":[{"address":"; x"}]}}',
    );
    await fixture.register("a:1");
    const options = { prefix: undefined, services: [fixture.service, "never"], reload: RELOAD };
    const strict = { ...options, minInstances: 1, target: join(fixture.dir, "strict") };
    const [, waiting] = fixture.startGroup([options, strict]);
    await fixture.shows("reloads", "[a][]");
    assert.match(waiting!.problem!, /^healthy instances of never: 0/);
    assert.equal(fixture.read("strict"), undefined);
  });

  test("a service is not emptied in a file that the agent finds, also after a restart", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write("source", HOSTS);
    fixture.write("out", "[a][x]");
    await fixture.register("a:1");
    const options = { prefix: undefined, services: [fixture.service, "never"] };
    const first = fixture.start(options);
    await fails(first, /never: 0.*delete it/);
    await first.close();
    const second = fixture.start(options);
    await fails(second, /never: 0.*delete it/);
    assert.equal(fixture.read("out"), "[a][x]");

    rmSync(fixture.target);
    await fixture.shows("out", "[a][]");
    const lists = await fixture.own("services");
    await until(() => fixture.read(lists) !== undefined);
    await second.close();
    fixture.start(options);
    await fixture.register("b:1");
    await fixture.shows("out", "[a b][]");
  });

  test("a deleted file is written and reloaded again, without a change of its keys", async (t) => {
    const fixture = new Fixture(t, member);
    await fixture.keys.put("a", "1");
    fixture.start({ reload: RELOAD });
    await fixture.shows("reloads", "1\n");
    rmSync(fixture.target);
    await fixture.shows("reloads", "1\n1\n");
  });

  test("without a list of services it sees all that have instances", async (t) => {
    const fixture = new Fixture(t, await oneMember());
    fixture.write("source", HOSTS);
    await fails(fixture.start({ prefix: undefined }), /^healthy instances of any service: 0/);
    await Promise.all([fixture.register("a:1"), addOther(fixture, "x:1")]);
    await fixture.shows("out", "[a][x]");
    await fixture.withdraw("a:1");
    await fixture.shows("out", "[x]");
  });

  test("it sees the named variables, and follows secret files, which no message shows", async (t) => {
    const fixture = new Fixture(t, member);
    fixture.write(
      "source",
      "{{ env | names | join }} {{ vars.zone }} {{ files.password | shell }}",
    );
    const files = { password: join(fixture.dir, "secret") };
    const options = { prefix: undefined, env: ["PATH", "NOT_SET"], vars: { zone: "eu" }, files };
    const running = fixture.start({ ...options, check: ["sh", "-c", "! grep wrong {file}"] });
    await fails(running, /secret: no such file or directory$/);
    fixture.write("secret", "\ufeffone\r\n");
    await fixture.shows("out", "PATH eu 'one'");
    assert.equal(statSync(fixture.target).mode & 0o777, 0o600);
    fixture.write("secret", "wrong'secret\n");
    await fails(running, /^check: exit status 1: PATH eu '…'\\''…'$/);
    const diff = await fixture.once(options, { isDryRun: true });
    assert.match(diff, /^[^\n]*out differs; [^\n]*\n$/);
  });
});
