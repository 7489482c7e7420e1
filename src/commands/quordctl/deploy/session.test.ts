/** `quordctl deploy` and the stages of `quordctl rollout`, against a real member. */
import assert from "node:assert/strict";
import { chmodSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { PassThrough } from "node:stream";
import { test, type TestContext } from "node:test";
import { PATIENT, startFixture } from "../../../../test/lib/clients/fixture.ts";
import { freshDir } from "../../../../test/lib/processes.ts";
import { until } from "../../../../test/lib/until.ts";
import { bytesToText, executableRecordOf } from "../../../common/base/index.ts";
import type { api, Init } from "../../../wire/proto/index.ts";
import { Client } from "../../../client/core/index.ts";
import { useVirtualTime } from "../../../common/timers/testkit.ts";
import type { TestOptions } from "../../../server/embedded/index.ts";
import { Machine, type MachineOptions } from "../../../client/deploys/machine.testkit.ts";
import { main } from "../main.ts";
import { git, repositoryOf, writeTree } from "./folder/testkit.ts";

const KEY = "shop/app.yaml";
const [OLD, NEW, BAD] = ["workers: 1\n", "workers: 2\n", "workers: bad\n"];

/** A command that runs. `shown` has both outputs so far, without the flags of the connection. */
class Command {
  shown = "";
  readonly stdin = new PassThrough();
  /** The status, and all that was shown. */
  readonly ended: Promise<string>;
  readonly #listeners = new Set(process.listeners("SIGINT"));

  constructor(words: readonly string[], { isTTY = false } = {}) {
    const write = (chunk: string | Uint8Array): void => {
      this.shown += String(Buffer.from(chunk)).replace(/ --(endpoints|[a-z]+-timeout)=\S+/g, "");
    };
    const io = {
      stdin: Object.assign(this.stdin, { isTTY }),
      stdout: { write },
      stderr: { write },
    };
    this.ended = main(words, {}, io).then((status) => `${status} ${this.shown}`);
  }

  shows(text: string): Promise<void> {
    return until(() => this.shown.includes(text));
  }

  /** Calls the command's handler of Ctrl-C, and not those of the test runner. */
  interrupt(): Promise<string> {
    for (const one of process.listeners("SIGINT")) if (!this.#listeners.has(one)) one("SIGINT");
    return this.ended;
  }
}

process.setMaxListeners(0);

function start(t: TestContext, names = "web1 web2 web3", options?: TestOptions) {
  useVirtualTime(t);
  return startInRealTime(t, names, options);
}

async function startInRealTime(t: TestContext, names: string, options?: TestOptions) {
  const user = options?.users && { user: { name: "root", password: "pw" } };
  const { server, fixture } = await startFixture(t, options, { ...user, timeoutMs: 60_000 });
  const { client, rpc } = fixture;
  await client.put(KEY, OLD);
  const join = async (
    name: string,
    more: Partial<MachineOptions> = {},
    key = KEY,
  ): Promise<Machine> => {
    const machine = new Machine(rpc, name, key, { takesStages: true, ...more });
    t.after(() => machine.stop());
    const reports = () => client.range({ prefix: `rollout-reports/${name}/` }).toArray();
    await until(async () => (await reports()).length > 0);
    return machine;
  };
  const machines = await Promise.all((names.match(/\S+/g) ?? []).map((name) => join(name)));
  const begin = (line: string, terminal?: { isTTY: boolean }): Command =>
    new Command([`--endpoints=${fixture.endpoint}`, ...PATIENT, ...line.split(" ")], terminal);
  const deploying = (file: string, flags = "", key = KEY): Command => {
    const command = begin(`deploy ${key} - --yes --hold=1s ${flags}`.trim());
    command.stdin.end(file);
    return command;
  };
  const deploy = (file: string, flags?: string, key?: string) => deploying(file, flags, key).ended;
  const said = (line: string): Promise<string> => begin(line).ended;
  const value = async (): Promise<string | undefined> => (await client.get(KEY))?.text;
  const stageKeys = async (): Promise<number> =>
    (await client.range({ prefix: "rollout-" }).toArray()).filter(({ key }) =>
      /^rollout-(stages|values)/.test(key),
    ).length;
  return { server, client, machines, join, begin, deploying, deploy, said, value, stageKeys };
}

/** Lines of advice are wrapped, so any white space matches any other. */
function assertHas(text: string, ...parts: readonly string[]): void {
  const plain = (one: string): string => one.replace(/\s+/g, " ");
  for (const part of parts) assert.ok(plain(text).includes(plain(part)), `${part}\nin: ${text}`);
}

const eventsOf = (shown: string): Record<string, unknown>[] =>
  shown.match(/\{"event".*/g)!.map((line) => JSON.parse(line));

const CONTINUE = `quordctl deploy ${KEY} --continue`;
const ABORT = `quordctl deploy ${KEY} --abort`;

test("a good file reaches the machines in batches, and then the key", async (t) => {
  const { deploy, machines, value, stageKeys } = await start(t);
  const shown = await deploy(NEW, "--batch=2 --keys-only=false");
  assertHas(
    shown,
    `0 changed ${KEY} - workers: 1 + workers: 2 Batch 1: web1 Batch 2: web2, web3`,
    "Batch 1 of 2: web1",
    "current, holding for 1s Batch 2 of 2: web2, web3",
    "Deployed: 3 machines are current",
  );
  assert.deepEqual([await value(), await stageKeys()], [NEW, 0]);
  for (const { files } of machines) assert.deepEqual(files, [OLD, NEW]);
  assert.match(await deploy(NEW), /^0 .* has this file already\.\nNothing to do: 3 machines/);
});

test("a bad file stops at the first machine, which is named with its reason", async (t) => {
  const { deploy, machines, value } = await start(t);
  const shown = await deploy(BAD);
  assert.match(shown, /^1 /);
  assertHas(shown, "Going back: web1", "Error: failed on web1: check: bad", "machines are back");
  assert.deepEqual(
    machines.map(({ files }) => files),
    [[OLD, BAD, OLD], [OLD], [OLD]],
  );
  assert.equal(await value(), OLD);
});

test("a machine that does not come back is named, with its reason escaped", async (t) => {
  const { deploy, join } = await start(t, "");
  const tried = new Set<string>();
  const failureOf = (file: string) => (tried.add(file).has(BAD) ? "\x1b[2Jdown" : undefined);
  await join("web1", { failureOf });
  const shown = await deploy(BAD);
  assertHas(shown, "did NOT come back to its file: web1: \\x1b[2Jdown", `quordctl rollout ${KEY}`);
  assert.ok(!shown.includes("\x1b"));
  assertHas(await deploy(NEW, "--dry-run"), "the present file has failed there: web1: \\x1b[2J");
});

test("a machine that had failed alike before casts doubt on the agent's file", async (t) => {
  const { deploy, join } = await start(t, "");
  await join("web1", { failureOf: (file) => (file === BAD ? "check: bad" : "status 404") });
  assertHas(await deploy(NEW), "failed in the same way on web1", "address in the agent's file");
  assert.doesNotMatch(await deploy(BAD), /same\s+way/);
});

test("a machine that fails alike after going back casts doubt on the agent's file", async (t) => {
  const { deploy, join } = await start(t, "");
  const tried = new Set<string>();
  await join("web1", { failureOf: (file) => (tried.add(file).has(NEW) ? "refused" : undefined) });
  assertHas(await deploy(NEW), "now fails in the same way on web1", "address in the agent's file");
});

test("names with spaces between them are shown with commas", async (t) => {
  const { deploy } = await start(t);
  assertHas(await deploy(NEW, "--machines=web1\tweb2"), "by commas, without spaces: web1,web2");
});

test("without reports, the advice says how an agent starts to report", async (t) => {
  const { deploy } = await start(t, "");
  assertHas(await deploy(NEW), 'under "templates" with "stages: true"', "send it SIGHUP");
});

test("the name of a machine is never shown as a command to run", async (t) => {
  const { deploy, join } = await start(t, "");
  await join("$ echo hello #", { failureOf: () => "down" });
  const shown = await deploy(NEW);
  assertHas(shown, "did NOT come back");
  assert.doesNotMatch(shown, /^ +echo hello/m);
});

test("without a terminal, a plan has no values unless they are asked for", async (t) => {
  const { deploy } = await start(t, "web1");
  for (const flags of ["--dry-run", "--dry-run -w=json", "-w=simple"]) {
    const shown = await deploy(NEW, flags);
    assert.match(shown, /^0 /);
    assert.doesNotMatch(shown, /workers/);
  }
});

test("JSON has the plan, the events and the result, each on a line", async (t) => {
  const { deploy } = await start(t, "web1");
  const dry = eventsOf(await deploy(NEW, "-w=json --dry-run --keys-only=false"));
  assert.deepEqual(dry[0]!["diff"], ["- workers: 1", "+ workers: 2"]);
  assert.deepEqual(dry.slice(1), [{ event: "result", result: "dry-run" }]);
  assert.deepEqual(eventsOf(await deploy(BAD, "-w=json")).at(-1), {
    event: "result",
    result: "undone",
    failures: [{ machine: "web1", reason: "check: bad" }],
    notBack: [],
  });
  const shown = await deploy(NEW, "-w=json --keys-only");
  assert.match(shown, /^0 (\{.*\}\n)+$/);
  assert.doesNotMatch(shown, /workers/);
  const events = eventsOf(shown).filter(({ event }) => event !== "waiting");
  assert.equal(events.map(({ event }) => event).join(), "plan,batch,holding,committed,result");
  assert.equal(events[4]!["result"], "deployed");
  assert.equal(events[4]!["revision"], events[3]!["revision"]);
});

test("a dry run writes nothing, and shortens the batches of a large fleet", async (t) => {
  const names = Array.from({ length: 12 }, (_, at) => `m${at + 1}`).join(" ");
  const { deploy, stageKeys } = await start(t, names);
  const shown = await deploy(NEW, "--dry-run --batch=1 --keys-only");
  assertHas(shown, `0 changed ${KEY} Batch 1: m1`, "m7 (4 more batches) Batch 12: m12", "Dry run");
  assert.equal(await stageKeys(), 0);
});

test("a trial stays open, refuses another file, and is finished by --continue", async (t) => {
  const { deploy, said, value } = await start(t);
  assertHas(await deploy(NEW, "--machines=web2"), "0 changed", "staged on web2", CONTINUE, ABORT);
  const refused = await deploy(BAD);
  assertHas(refused, "1 Error: a stage of", "open for", "is for: web2", CONTINUE, ABORT);
  assertHas(refused, "the files of an earlier deploy", "run this command again");
  assert.equal(await value(), OLD);
  const shown = await said(`deploy ${KEY} --continue --yes --keys-only=false`);
  assertHas(
    shown,
    "0 changed",
    "+ workers: 2",
    "Staged already: web2",
    "healthy for 1s",
    "Deployed",
  );
  assert.equal(await value(), NEW);
});

test("--continue says first if the trial has failed, and its dry run fails", async (t) => {
  const { deploy, said, machines } = await start(t, "web1 web2");
  await deploy(NEW, "--machines=web1");
  machines[0]!.failure = "healthy: no longer passes";
  const news = ["the staged file has failed", "web1: healthy: no longer passes"];
  assertHas(await said(`deploy ${KEY} --continue --dry-run`), "1 changed", ...news);
  assertHas(await said(`deploy ${KEY} --continue --yes`), "1 changed", ...news, "Going back: web1");
});

test("a command that stops during its last write does not say that the stage stays", async (t) => {
  const { deploying } = await start(t, "web1");
  const command = deploying(NEW);
  const { call } = Client.prototype;
  t.mock.method(
    Client.prototype,
    "call",
    function (this: Client, ...args: Parameters<typeof call>) {
      const [first] = (args[1] as Init<api.TxnRequest>).success ?? [];
      const put = first?.requestPut;
      if (put?.value && bytesToText(put.key!) === KEY) void command.interrupt();
      return call.apply(this, args);
    },
  );
  assertHas(await command.ended, "5 changed", "may have been applied", CONTINUE);
});

test("--abort asks, and succeeds only if all machines come back", async (t) => {
  const { deploy, begin, said, machines, stageKeys } = await start(t, "web1");
  await deploy(NEW, "--machines=web1");
  const answer = (text: string): Promise<string> => {
    const command = begin(`deploy ${KEY} --abort`, { isTTY: true });
    command.stdin.end(text);
    return command.ended;
  };
  assertHas(await answer("\n"), "1 A stage", "back to the keys? [y/N] Error: nothing was");
  assertHas(await said(`deploy ${KEY} --abort --dry-run`), "0 A stage", "Dry run");
  assert.equal(await stageKeys(), 2);
  assertHas(await answer("y\n"), "0 A stage", "Aborted.");
  await deploy(NEW, "--machines=web1");
  machines[0]!.isStuck = true;
  const shown = await said(`deploy ${KEY} --abort --yes --wait=2s`);
  assertHas(shown, "1 A stage", "going back has stopped", "web1: timed out: has not confirmed");
  assertHas(
    await said(`deploy ${KEY} --abort --yes --wait=2s`),
    "1 A",
    "not all machines are back",
  );
});

test("--abort does not remove a record of another version", async (t) => {
  const { said, client, stageKeys } = await start(t, "");
  await client.put(`rollout-stages/${KEY}/stage`, '{"Version":2}');
  assertHas(await said(`deploy ${KEY} --abort --yes`), "1 Error:", "no stage that this quordctl");
  assert.equal(await stageKeys(), 1);
});

test("--abort leaves a stage alone that was opened during its question", async (t) => {
  const { deploy, begin, client, stageKeys } = await start(t, "web1");
  await deploy(NEW, "--machines=web1");
  const asking = begin(`deploy ${KEY} --abort`, { isTTY: true });
  await asking.shows("[y/N]");
  await client.put(KEY, OLD);
  await deploy(NEW, "--machines=web1");
  asking.stdin.end("y\n");
  assertHas(await asking.ended, "1 A stage", "was changed meanwhile");
  assert.equal(await stageKeys(), 2);
});

test("Ctrl-C stops in a batch and at the question, and says how to go on", async (t) => {
  const { deploying, begin, stageKeys } = await start(t);
  const running = deploying(NEW, "--hold=1h");
  await running.shows("holding");
  assertHas(await running.interrupt(), "5 changed", "Error: interrupted", CONTINUE, ABORT);
  const asking = begin(`deploy ${KEY} --continue`, { isTTY: true });
  await asking.shows("Deploy to 3 machines, in 2 batches? [y/N]");
  assertHas(await asking.interrupt(), "5 changed", "has changed nothing", CONTINUE);
  assert.equal(await stageKeys(), 2);
});

test("a stage that was interrupted while it was undone is shown with --abort alone", async (t) => {
  const { deploying, said, join } = await start(t, "");
  const failureOf = (file: string) => (file === BAD ? ((web1.isStuck = true), "bad") : undefined);
  const web1: Machine = await join("web1", { failureOf });
  const running = deploying(BAD);
  await running.shows("Going back");
  for (const shown of [await running.interrupt(), await said(`rollout ${KEY}`)]) {
    assertHas(shown, ABORT);
    assert.ok(!shown.includes("--continue"), shown);
  }
  assertHas(await said(`rollout ${KEY}`), "It is being undone: web1: bad");
});

test("an outage that outlasts --wait stops the command, which says how to go on", async (t) => {
  const { deploying, server } = await start(t, "web1");
  const running = deploying(NEW, "--hold=1h --wait=5s --command-timeout=5s");
  await running.shows("holding");
  await server.close();
  assertHas(await running.ended, "1 changed", "The stage stays", CONTINUE, ABORT, "Error: ");
});

test("a put ends the stage, whose keys the command then removes", async (t) => {
  const { deploying, deploy, said, client, stageKeys } = await start(t, "web1");
  const running = deploying(NEW, "--hold=1h");
  await running.shows("holding");
  await client.put(KEY, "workers: 3\n");
  assertHas(await running.ended, "1 changed", "has ended the stage All machines now use the key");
  assert.equal(await stageKeys(), 0);
  for (const flag of ["--abort", "--continue"]) {
    await deploy(NEW, "--machines=web1");
    await client.put(KEY, OLD);
    assertHas(await said(`deploy ${KEY} ${flag} --yes`), "1 Error: no stage of");
    assert.equal(await stageKeys(), 0);
  }
});

test("a delete ends the stage, and the command says which file the machines have", async (t) => {
  const { deploying, deploy, said, client } = await start(t);
  const stays = "each machine has the file that it had before the stage";
  const running = deploying(NEW, "--hold=1h");
  await running.shows("holding");
  await client.delete(KEY);
  const shown = await running.ended;
  assertHas(shown, "1 changed", stays, `quordctl put ${KEY} < FILE`);
  assert.doesNotMatch(shown, /now use the key/);
  await client.put(KEY, OLD);
  await deploy(NEW, "--machines=web1");
  await client.delete(KEY);
  assertHas(await said(`deploy ${KEY} --abort --yes`), "1 Error", stays);
});

test("a failure of a machine without stages says that the key has changed", async (t) => {
  const { deploy, join, said, value } = await start(t, "");
  await join("old1", { takesStages: undefined });
  assertHas(await deploy(NEW, "--machines=old1"), "1 Error: --machines names", '"stages: true"');
  assertHas(await deploy(BAD), "1 Error: no machine that follows", `quordctl put ${KEY} < FILE`);
  await join("web1", { failureOf: () => undefined });
  assertHas(await deploy(BAD, "--min=2"), "1 Error: machines that take stages", ": 1, --min: 2");
  const shown = await deploy(BAD, "--wait=3s");
  assertHas(
    shown,
    "1 changed",
    "take no stages: old1",
    "old1 failed file (check: bad) web1 current file Error: not current: old1 The key HAS changed",
  );
  await said(`${/quordctl (rollback .*)/.exec(shown)![1]} --yes`);
  assert.equal(await value(), OLD);
});

test("--abort after a finished deployment says how to undo that", async (t) => {
  const { deploy, said, client, value } = await start(t, "web1");
  const { revision } = await client.put(KEY, OLD);
  await deploy(NEW);
  const shown = await said(`deploy ${KEY} --abort --yes`);
  assertHas(shown, "1 Error: no stage of", `quordctl history ${KEY}`);
  await said(`${/quordctl (rollback .*) REVISION/.exec(shown)![1]} ${revision} --yes`);
  assert.equal(await value(), OLD);
  assert.doesNotMatch(await said(`deploy ${KEY} --continue --yes`), /rollback/);
});

test("a command without a user is told how to name one", async (t) => {
  const { deploy } = await start(t, "web1", { users: { root: "pw" } });
  assertHas(await deploy(NEW), "1 Error: etcdserver: user name is empty", "Add --user NAME");
});

test("a mistyped key or machine gets a similar name", async (t) => {
  const { deploy, client } = await start(t);
  const meant = `Did you mean "${KEY}"? Machines report on that key: quordctl deploy ${KEY} FILE`;
  assertHas(await deploy(NEW, "", "shop/app.yml"), "1 Error: no machine reports", meant);
  await client.put("test/app.yaml", OLD);
  assertHas(await deploy(NEW, "", "test/app.yaml"), "no machine reports", meant, "report: true");
  assertHas(await deploy(NEW, "--machines=wbe2"), "1 Error", "Similar names that report: web2");
  assertHas(await deploy(NEW, "--machines=web4"), "1 Error", "check that its agent runs");
  assertHas(await deploy(NEW, "--skip=db --dry-run"), "0 Warning: --skip", "These report: web1");
});

test("a machine that is silent, or may not read the stage, must be skipped", async (t) => {
  const { deploy, join, machines } = await start(t, "web1 web2");
  await machines[1]!.stop();
  await join("web3", { takesStages: false });
  assertHas(await deploy(NEW), "no sign of life from web2", `${KEY} FILE --hold 1s --skip web2`);
  assertHas(await deploy(NEW, "--machines=web2"), "--machines OTHER --skip web2", "cannot log in");
  assertHas(
    await deploy(NEW, "--skip=web2"),
    `quordctl role grant-permission ROLE read rollout-values/${KEY}`,
    "--skip web2,web3",
  );
  assertHas(await deploy(NEW, "--skip=web2,web3 --dry-run"), "0 changed", "change: web2, web3");
});

test("a policy refuses a file before any machine gets it, and admits one that fits", async (t) => {
  // Virtual time would not wait for the thread that checks schemas.
  const { deploy, client, machines } = await startInRealTime(t, "web1");
  const workers = {
    type: "object",
    required: ["workers"],
    properties: { workers: { type: "integer" } },
  };
  const schema = { type: "object", properties: { "app.yaml": workers } };
  await client.put(
    "quord-policies/shop",
    JSON.stringify({ version: 1, parse: true, prefix: "shop/", schema }),
  );
  assertHas(
    await deploy("workers: many\n"),
    "1 changed",
    "Error: nothing was deployed:",
    "integer",
  );
  assert.deepEqual(machines[0]!.files, [OLD]);
  assertHas(await deploy(NEW), "0 changed", "Deployed");
});

test("missing permissions come with their grants, and a dry run only warns", async (t) => {
  const users = { root: "pw", ci: { password: "pw", read: ["shop/", "rollout-reports/"] } };
  const { deploy, said } = await start(t, "web1", { users });
  const asRoot = (line: string) => said(`--user=root:pw ${line}`);
  assert.equal(await said(`--user=ci:pw rollout ${KEY}`), "0 web1  current  file\n");
  const grants = (await deploy(NEW, "--user=ci:pw")).match(/role grant-permission .*/g)!;
  assert.equal(grants[0], `role grant-permission ci readwrite ${KEY}`);
  for (const grant of grants.slice(1)) await asRoot(grant);
  assertHas(await deploy(NEW, "--user=ci:pw --dry-run"), "0 changed", "Warning: this", grants[0]!);
  assertHas(await deploy(NEW, "--user=ci:pw"), "1 changed", "Error: this user lacks");
  await asRoot(grants[0]!);
  assertHas(await deploy(NEW, "--user=ci:pw"), "0 changed", "Deployed");
});

test("rollout shows an open stage in each format, and nothing of stages without one", async (t) => {
  const { deploy, said } = await start(t, "web1 web2");
  const json = async () =>
    JSON.parse(/\{.*/.exec(await said(`rollout ${KEY} -w=json --keys-only=false`))![0]);
  const before = await json();
  assert.equal(Object.keys(before).join(), "complete,machines,reports");
  assert.equal(Object.keys(before.reports[0]).join(), "machine,lease,name,state,reason");
  const long = Array.from({ length: 50 }, (_, at) => `k${at}: 1\n`).join("");
  await deploy(long, "--machines=web1");
  assertHas(
    await said("rollout shop/ --keys-only=false"),
    `1 web1 staged file web2 current file A stage of "${KEY}" has been open for`,
    "Its file is for: web1 - workers: 1 + k0: 1",
    "(11 more lines) Error: not current: web1",
    CONTINUE,
    ABORT,
  );
  assertHas(await said(`rollout ${KEY} -w=table --keys-only=false`), "OPEN STAGE", "+ k0: 1");
  assert.doesNotMatch(await said(`rollout ${KEY}`), /workers|k0/);
  const [stage] = (await json()).stages;
  assert.deepEqual([stage.key, stage.machines, stage.diff.length], [KEY, ["web1"], 41]);
});

/** `web1` follows the folder `shop/`, which has `app.yaml` and `gone.conf`. */
async function startFolder(t: TestContext) {
  const story = await start(t, "");
  const { revision: before } = await story.client.put("shop/gone.conf", "x");
  const web1 = await story.join("web1", {}, "shop/");
  const dir = freshDir();
  const save = (name: string, text: string): void => writeFileSync(`${dir}/${name}`, text);
  save("app.yaml", NEW);
  save("new.conf", "y");
  const deploy = (flags: string) => story.said(`deploy shop/ ${dir} --prune ${flags}`);
  return { ...story, before, web1, dir, save, deploy };
}

test("a folder is one plan and one revision with its note, and can be repeated", async (t) => {
  const { deploy, said, web1 } = await startFolder(t);
  const plan = `changed ${KEY} deleted shop/gone.conf added shop/new.conf`;
  assertHas(await deploy("--dry-run --exit-code"), `7 ${plan}`);
  assertHas(await deploy("--note=4f2a --hold=1s --yes"), `0 ${plan} Batch 1: web1`, "Deployed");
  assert.deepEqual(web1.files, [`${OLD}+x`, `${NEW}+y`]);
  assertHas(await deploy("--note=4f2a --yes"), "0 ", "these files already. Nothing to do");
  assert.match(await deploy("--dry-run --exit-code"), /^0 /);
  assertHas(await said("history shop/ --prefix --keys-only"), "note: 4f2a");
  const changes = (await said("history shop/ --prefix -w=json")).match(/\{"revision.*/g)!;
  const notes = changes.map((line) => JSON.parse(line).note);
  assert.deepEqual(notes, ["4f2a", "4f2a", "4f2a", undefined, undefined]);
});

test("one bad file, or no file, refuses the folder", async (t) => {
  const { deploy, save, dir } = await startFolder(t);
  save("z.json", "{");
  assertHas(await deploy("--yes"), "3 Error:", "z.json", "not valid JSON");
  for (const name of ["z.json", "app.yaml", "new.conf"]) rmSync(`${dir}/${name}`);
  assertHas(await deploy("--yes"), "3 Error:", "has no file");
});

test("one flag, which the refusal names, lets all files go that do not parse", async (t) => {
  const { deploy, save, dir } = await startFolder(t);
  writeTree(dir, { "d/a,[b].json": "{ // c\n}", "routes.yml": 'a: "{{ env "A" }}"' });
  const [flag] = /--\S+/.exec(await deploy("--yes"))!;
  assert.equal(flag, "--no-parse='/d/a??b?.json,/routes.yml'");
  assertHas(await deploy(`--hold=1s --yes ${flag.replaceAll("'", "")}`), "0 ", "Deployed");
  save("new.conf", "z");
  assertHas(await deploy("--hold=1s --yes"), "0 changed shop/new.conf Batch", "Deployed");
});

test("a new empty file passes, as do templates and JSON that is known to have comments", async (t) => {
  const { deploy, save, dir } = await startFolder(t);
  const dialects = { "templates/a.yaml": "{{- if .a }}\na: 1", "tsconfig.json": "{ // c\n}" };
  writeTree(dir, { "dev.yml": "", "a.json": "\n", ...dialects });
  assert.match(await deploy("--dry-run"), /^0 /);
  save("app.yaml", "");
  save("templates/b.yaml", "a: [");
  const refusal = ["is empty", "not valid YAML", "--no-parse=/app.yaml,/templates/b.yaml"];
  assertHas(await deploy("--dry-run"), "3 Error:", ...refusal);
});

test("the plan counts ignored files, and their keys are named and not pruned", async (t) => {
  const { deploy, client, dir } = await startFolder(t);
  const ignored = { "gone.conf": "secret", "certs/job.key": "secret" };
  repositoryOf({ ".gitignore": "gone.conf\ncerts/", "certs/deleted": "" }, {}, dir);
  git(dir, "rm", "certs/deleted");
  git(dir, "commit", "-m", "Delete");
  writeTree(dir, ignored);
  for (const name of ["certs/job.key", "certs/deleted", "a.md"])
    await client.put(`shop/${name}`, "x");
  const kept = ["shop/a.md", "shop/certs/job.key", "shop/gone.conf"];
  const [plan] = (await deploy("--exclude=*.md --dry-run -w=json")).match(/\{"event":"plan".*/)!;
  assert.deepEqual(JSON.parse(plan).kept, kept);
  const shown = await deploy("--exclude=*.md --hold=1s --yes");
  assertHas(shown, "0 ", "ignored by Git (1 folder, 1 file): certs/, gone.conf", kept.join(", "));
  for (const key of kept) assert.equal((await client.get(key))?.text, "x");
  assert.equal(await client.get("shop/certs/deleted"), undefined);
  assertHas(await deploy("--include=*.conf --dry-run"), "0 ", "changed shop/gone.conf");
});

test("the key of an ignored file stays although this checkout lacks the file", async (t) => {
  const { deploy, client, dir } = await startFolder(t);
  repositoryOf({ ".gitignore": "gone.conf" }, {}, dir);
  assertHas(await deploy("--hold=1s --yes"), "0 Warning: these keys stay", ": shop/gone.conf");
  assert.equal((await client.get("shop/gone.conf"))?.text, "x");
});

test("a build that has left only the file that keeps its folder prunes nothing", async (t) => {
  const { said } = await startFolder(t);
  for (const name of [".gitignore", ".gitkeep"]) {
    const dir = repositoryOf({ [`out/${name}`]: "*" });
    const shown = await said(`deploy shop/ ${dir}/out --include=* --prune --dry-run`);
    assertHas(shown, "3 Error:", "has no file");
  }
});

test("the first refusal of a folder names all flags that the folder needs", async (t) => {
  const { deploy, dir } = await startFolder(t);
  const large = "x".repeat(900_000);
  writeTree(dir, { broken: "-> nowhere", "a.json": "{", b: large, c: large });
  const flags = ["--exclude=/broken", "--no-parse=/a.json", "--in-parts"];
  for (const count of [0, 1]) {
    const shown = await deploy(["--dry-run", ...flags.slice(0, count)].join(" "));
    assert.deepEqual(shown.match(/--\S+/g), flags.slice(count));
  }
  assert.match(await deploy(`--dry-run ${flags.join(" ")}`), /^0 /);
});

test("a build's output in a folder that Git only keeps is not taken for an empty folder", async (t) => {
  const { said } = await startFolder(t);
  const dir = repositoryOf({ "out/.gitignore": "*\n!.gitignore" }, { "out/a.conf": "x" });
  const line = `deploy shop/ ${dir}/out --dry-run`;
  assertHas(await said(line), "3 Error:", "but those that Git ignores", "--include='*'");
  assertHas(await said(`${line} --include=*`), "0 ", "added shop/a.conf");
});

test("the command's password never goes, under whatever name", async (t) => {
  const password = "a-long-password";
  const { said, join, client } = await start(t, "", {
    users: { root: "pw", ci: { password, readWrite: ["shop/", "rollout-"] } },
  });
  await join("web1", {}, "shop/");
  const secrets = { copy: `${password}\n`, "ci.env": `export ETCDCTL_USER="ci:${password}"\n` };
  const dir = writeTree(freshDir(), { "app.yaml": NEW, ...secrets });
  const deploy = () => said(`--user=ci:${password} deploy shop/ ${dir} --hold=1s --yes`);
  assertHas(
    await deploy(),
    "0 ",
    "credentials of this command (2 files): ci.env, copy",
    "Deployed",
  );
  assert.equal((await client.range({ prefix: "shop/" }).toArray()).length, 1);
  writeTree(dir, { "app.yaml": `password: ${password}` });
  assertHas(await deploy(), "3 Error:", 'app.yaml" has the credentials');
});

test("a mode and an empty folder become keys, and the plan shows no record", async (t) => {
  const { deploy, client, dir } = await startFolder(t);
  writeTree(dir, { "run.json": "#!", "conf.d/": "" });
  const first = await deploy("--no-parse=run.json --hold=1s --yes");
  assertHas(first, "0 ", "added shop/conf.d/ ", "added shop/run.json (becomes executable)");
  assert.doesNotMatch(first, /\.quord-/);
  const record = executableRecordOf("shop/run.json");
  for (const key of [record, "shop/conf.d/"]) assert.equal((await client.get(key))?.text, "");
  chmodSync(`${dir}/run.json`, 0o644);
  const drift = JSON.parse((await deploy("--dry-run --exit-code -w=json")).slice("7 ".length));
  assert.deepEqual(drift.changes, [{ key: "shop/run.json", change: "changed", executable: false }]);
  assertHas(await deploy("--hold=1s --yes"), "0 changed shop/run.json (stops being executable)");
  assert.equal(await client.get(record), undefined);
});

test("--to deploys an earlier state, and the preview of a rollback names it", async (t) => {
  const { deploy, said, web1, before } = await startFolder(t);
  await deploy("--hold=1s --yes");
  const preview = await said(`rollback shop/ --prefix --to ${before} --dry-run`);
  assertHas(preview, "0 ", "all machines at once", `quordctl deploy shop/ --to ${before}`);
  assertHas(await said(`deploy shop/ --to ${before} --hold=1s --yes`), "0 ", "Batch 1", "Deployed");
  assert.equal(web1.files.at(-1), `${OLD}+x`);
  assertHas(await said("deploy shop/ --to 1 --yes"), "1 Error:", "did not exist at revision 1");
});

test("history, rollback and a drift check know an open stage and its failed machine", async (t) => {
  const { deploy, said, web1, before } = await startFolder(t);
  await deploy("--machines=web1 --hold=1s --yes");
  web1.failure = "ill";
  await until(async () => (await said("rollout shop/")).includes("(ill)"));
  const news = ['a stage of "shop/"', "It has failed on web1: ill", "deploy shop/ --abort"];
  assertHas(await said(`history ${KEY}`), "0 revision", ...news);
  assertHas(await said(`rollback ${KEY} --to ${before} --yes`), "1 Nothing to do", ...news);
  assertHas(await said(`deploy shop/ --to ${before} --dry-run --exit-code`), "7 ", "A stage of");
  assertHas(await said(`deploy ${KEY} --abort --yes`), "1 Error: no stage", "deploy shop/ --abort");
  assert.doesNotMatch(await said("history other"), /stage/);
});

test("--to leaves a key alone that has a lease, or had one then", async (t) => {
  const { said, client } = await startFolder(t);
  const { id: lease } = await client.lease({ ttl: 600 });
  await client.put("shop/leader", "nobody");
  const { revision } = await client.put("shop/owner", "web1", { lease });
  await client.put("shop/leader", "web2", { lease });
  await client.put("shop/owner", "for good");
  await client.put(KEY, NEW);
  const shown = await said(`deploy shop/ --to ${revision} --hold=1s --yes`);
  assertHas(shown, `0 changed ${KEY} Batch 1`, "Deployed");
  const texts = ["shop/leader", "shop/owner"].map(async (key) => (await client.get(key))?.text);
  assert.deepEqual(await Promise.all(texts), ["web2", "for good"]);
});

test("what a checkout has not fetched is neither deployed nor pruned", async (t) => {
  const { deploy, save, dir } = await startFolder(t);
  save("store.p12", `version https://git-lfs.github.com/spec/v1\noid sha256:4d7a\nsize 12\n`);
  assertHas(await deploy("--dry-run"), "3 Error:", "store.p12", "git lfs pull");
  save("store.p12", "\0GITCRYPT\0x");
  assertHas(await deploy("--dry-run"), "3 Error:", "store.p12", "git-crypt unlock");
  rmSync(`${dir}/store.p12`);
  mkdirSync(`${dir}/common`);
  assert.match(await deploy("--dry-run"), /^0 /);
  save(".gitmodules", '[submodule "c"]\r\n\tpath = common\r\n');
  assertHas(await deploy("--dry-run"), "3 Error:", "common", "git submodule update --init");
});

test("a policy that would not let the staged values be deleted refuses before any machine", async (t) => {
  const { deploy, client, save, web1, stageKeys } = await startFolder(t);
  await client.put("quord-policies/all", JSON.stringify({ version: 1, prefix: "", maxDelete: 4 }));
  for (const name of ["a", "b", "c"]) save(name, name);
  assertHas(await deploy("--hold=1s --yes"), "1 ", "Error: nothing was deployed:", "maxDelete");
  assert.deepEqual([web1.files.length, await stageKeys()], [1, 0]);
});

test("a user who reads only a part of a folder sees the stage that changes that part", async (t) => {
  const users = { root: "pw", ci: { password: "pw", read: ["shop/web/", "rollout-"] } };
  const { said, join } = await start(t, "", { users });
  await join("web1", {}, "shop/");
  const dir = freshDir();
  mkdirSync(`${dir}/web`);
  for (const name of ["secret", "web/a", "web/b"]) writeFileSync(`${dir}/${name}`, "x");
  await said(`--user=root:pw deploy shop/ ${dir} --machines=web1 --hold=1s --yes`);
  for (const name of ["shop/web/ --prefix", "shop/web/a"])
    assertHas(await said(`--user=ci:pw history ${name}`), 'a stage of "shop/"');
});

test("two machines of one name are refused, but not an agent that has restarted", async (t) => {
  const { deploy, join, machines } = await start(t, "web1");
  const twin = await join("web1", { ttlSeconds: 10 });
  assertHas(await deploy(NEW), "1 Error: several agents", "web1");
  assert.deepEqual([machines[0]!.files, twin.files], [[OLD], [OLD]]);
  await twin.stop();
  assertHas(await deploy(NEW), "0 changed", "Deployed");
});

test("a role that deploys a folder cannot stage the key of the same name", async (t) => {
  const users = { root: "pw", ci: { password: "pw", read: ["other"] } };
  const { said, begin, join, deploy } = await start(t, "", { users });
  const apply = begin("--user=root:pw apply -");
  apply.stdin.end("roles: {ci: {deploy: [shop/]}}");
  assert.match(await apply.ended, /^0 /);
  assertHas(await said("--user=ci:pw put rollout-stages/shop/stage x"), "permission denied");
  await join("web1", {}, "shop/");
  assertHas(await deploy(NEW, "--user=ci:pw", "shop/stage"), "Deployed");
  const dir = freshDir();
  writeFileSync(`${dir}/a`, "x");
  assertHas(await said(`--user=ci:pw deploy shop/ ${dir} --prune --hold=1s --yes`), "Deployed");
});
