/** One seed: commands under faults, then an end of the faults, and a fleet that must converge. */
import assert from "node:assert/strict";
import { kv, maintenance } from "../../../src/client/core/index.ts";
import { readRows } from "../../../src/client/rollouts/index.ts";
import type { Client } from "../../../src/client/sdk/index.ts";
import { textToBytes } from "../../../src/common/base/index.ts";
import { sleep } from "../../../src/common/timers/index.ts";
import { api } from "../../../src/wire/proto/index.ts";
import type { Choices } from "./choices.ts";
import { type Actor, FAULTS, RESTORE, type Trigger } from "./faults.ts";
import { History, PROGRESS_RECORD } from "./history.ts";
import { filesOf, flawOf, FOLDER, KEY, type Machine, type MachineOptions } from "./machine.ts";
import { lineOf, Model, type Transcript } from "./model.ts";
import { outcomesOf } from "./outcomes.ts";
import type { Scenario } from "./scenario.ts";
import type { Agent, Command, Order, World } from "./world.ts";

const CHECK_MS = 200;
/** This limit only turns a hang into a failure. */
const CONVERGE_MS_MAX = 180_000;
/** How many commands follow each other at most, while faults have yet to happen. */
const ROUNDS_MAX = 3;

export class Run {
  readonly log: string[] = [];
  /** The faults, their steps, and the outcomes that have occurred. */
  readonly occurred: string[] = [];
  readonly choices: Choices;
  readonly client: Client;
  /** The agents of the machines that have not left for good. */
  readonly agents = new Set<Agent>();
  readonly #world: World;
  readonly #history: History;
  readonly #model: Model;
  readonly #beganAt = performance.now();
  readonly #failure = Promise.withResolvers<never>();
  readonly #commands: Command[] = [];
  readonly #background = new Set<Promise<unknown>>();
  readonly #disturbed = new Set<Agent>();
  readonly #snapshots: Uint8Array[] = [];
  #triggers: Trigger[] = [];
  #turn: Promise<unknown> = Promise.resolve();
  #isMemberDown = false;
  #isOver = false;
  /** The calls of `fillStore` whose alarm is not yet cleared. */
  #openFills = 0;

  constructor(world: World, choices: Choices) {
    [this.#world, this.choices, this.client] = [world, choices, world.fixture.client];
    this.#history = new History(world.fixture.rpc);
    this.#model = new Model(this.#history);
  }

  /** Rejects with the first broken claim. */
  async play(scenario: Scenario): Promise<void> {
    try {
      await Promise.race([this.#play(scenario), this.#failure.promise]);
    } finally {
      [this.#isOver, this.#triggers] = [true, []];
      for (const command of this.#commands) command.kill();
      await this.#awaitBackground();
      await Promise.all([this.#turn, ...Array.from(this.agents, (it) => it.stop("SIGKILL"))]);
    }
  }

  /** The faults are over only when this work is. */
  meanwhile(work: Promise<unknown>): void {
    const done = work.catch(this.#failure.reject).finally(() => this.#background.delete(done));
    this.#background.add(done);
  }

  /** The model's reads and the operator's changes take turns, so that the history has no gap. */
  inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => {});
    return result;
  }

  /** Takes the given agent or any other, unless it is taken, or is the last one. */
  disturb(given: Agent | undefined, work: (agent: Agent) => Promise<unknown>): boolean {
    const free = [...this.agents].filter((it) => !this.#disturbed.has(it));
    if (free.length < 2) return false;
    const agent = given && free.includes(given) ? given : this.choices.pick(free);
    this.#note(`  of ${agent.machine.name}`);
    this.#disturbed.add(agent);
    this.meanwhile(work(agent).then(() => this.#disturbed.delete(agent)));
    return true;
  }

  async join(options: MachineOptions): Promise<void> {
    const agent: Agent = this.#world.addAgent(options, (step) => this.#onStep(step, { agent }));
    this.#model.machines.push(agent.machine);
    await agent.start();
    this.agents.add(agent);
  }

  /** A put that fails may still be applied, which the history will show. */
  put(file: string): Promise<unknown> {
    this.#note(`put ${file}`);
    const puts = filesOf(file, this.choices).map(([name, text]) => ({
      requestPut: { key: textToBytes(FOLDER + name), value: textToBytes(text!) },
    }));
    // One transaction may not delete a key that it puts.
    const own = `${FOLDER}only-${file.split(" ")[0]}`;
    const deletes = [
      [`${FOLDER}only-`, own],
      [`${own}\0`, `${FOLDER}only.`],
    ].map(([key, end]) => ({
      requestDeleteRange: { key: textToBytes(key!), rangeEnd: textToBytes(end!) },
    }));
    // Like a rollback, it writes a whole version, and so removes a progress record.
    const progress = { requestDeleteRange: { key: textToBytes(PROGRESS_RECORD) } };
    const success = [...puts, ...deletes, progress];
    return this.inTurn(() => this.#world.fixture.rpc.call(kv.txn, { success }).catch(() => {}));
  }

  /** The machine's program is down while `work` runs. */
  async whileDown(machine: Machine, work: () => Promise<unknown>): Promise<void> {
    const lastState = (): Promise<number> =>
      this.inTurn(() => this.#history.catchUp().then(() => this.#history.states.length - 1));
    machine.isDown = true;
    const downtime = { machine, from: await lastState(), to: Infinity };
    this.#model.downtimes.push(downtime);
    await work();
    downtime.to = await lastState();
    machine.isDown = false;
  }

  /** Raises the alarm by which members refuse each put and each new lease. */
  async fillStore(fullMs: number): Promise<void> {
    this.#openFills++;
    for (const transcript of this.#model.transcripts) transcript.metFullStore = true;
    await this.#setAlarm(api.ALARM_ACTION.ACTIVATE);
    const cleared = sleep(fullMs).then(() => this.#setAlarm(api.ALARM_ACTION.DEACTIVATE));
    this.meanwhile(cleared.then(() => void this.#openFills--));
  }

  async command(order: Order): Promise<Transcript> {
    assert.ok(!this.#isOver, "the run is over");
    const from = this.#history.states.length - 1;
    const { isFolder, hasParts } = this.choices;
    const metFullStore = this.#openFills > 0;
    const transcript: Transcript = { order, lines: [], from, hasParts, metFullStore };
    const name = `command ${this.#model.transcripts.push(transcript)}`;
    this.#note(`${name}: ${JSON.stringify(order)}`);
    const command: Command = this.#world.startCommand(
      { ...order, isFolder, hasParts },
      (line) => (transcript.lines.push(line), this.#note(`${name}: ${JSON.stringify(line)}`)),
      // The first step can come before the command is returned.
      (step) => Promise.resolve().then(() => this.#onStep(step, { command })),
    );
    this.#commands.push(command);
    const status = await command.status;
    this.#note(`${name}: status ${status}`);
    this.occurred.push(...outcomesOf(transcript, status));
    await this.#check();
    if (status === 0) this.#model.checkSuccess(transcript);
    return transcript;
  }

  async killLeader(downMs: number): Promise<boolean> {
    if (this.#isMemberDown) return false;
    this.#isMemberDown = true;
    const restart = await this.inTurn(() => this.#world.killLeader());
    const back = sleep(downMs).then(() => this.inTurn(restart));
    this.meanwhile(back.then(() => (this.#isMemberDown = false)));
    return true;
  }

  compact(): Promise<unknown> {
    return this.inTurn(async () => {
      await this.#history.catchUp();
      const { revision } = this.#history.last;
      await this.#world.fixture.rpc.call(kv.compact, { revision }).catch(() => {});
    });
  }

  restore(): Promise<void> {
    const [backups, snapshot] = [this.#world.backups!, this.choices.pick(this.#snapshots)];
    const bumpRevision = this.choices.pick([0, 0, 1000]);
    return this.inTurn(() =>
      backups.withoutWrites(async () => {
        await this.#history.catchUp();
        await backups.restore(snapshot, bumpRevision);
        await this.#history.begin();
        this.#note(`restored ${JSON.stringify(this.#history.last)}`);
      }),
    );
  }

  async #play({ choices, firstFile, orders, triggers }: Scenario): Promise<void> {
    await this.put(firstFile);
    await Promise.all(choices.fleet.map((options) => this.join(options)));
    await this.#converge();
    await this.#history.begin();
    await this.#takeSnapshot(triggers);
    this.#triggers = triggers;
    this.#keepChecking().catch(this.#failure.reject);
    for (const order of orders) await this.command(order);
    for (let round = 0; round < ROUNDS_MAX && this.#triggers.length > 0; round++)
      await this.command(this.#wayOut() ?? choices.deploy());
    this.#triggers = [];
    await this.#awaitBackground();
    // A restore may have brought the alarm back.
    await this.#setAlarm(api.ALARM_ACTION.DEACTIVATE);
    this.#note("the faults are over");
    await this.#finish();
    await this.#converge();
    await this.#check();
  }

  /** A command may refuse, as for a machine that has left, or halt. A forced abort ends the stage. */
  async #finish(): Promise<void> {
    await this.#check();
    const { file, isHalfWritten } = this.#history.last;
    if (file === undefined && !isHalfWritten) await this.put(this.choices.file({ isBad: false }));
    const chosen = this.#wayOut();
    if (chosen === undefined) return;
    const cannotAbort = chosen.kind === "abort" && isHalfWritten;
    const order: Order = cannotAbort ? { kind: "continue" } : chosen;
    const { result = "refused" } = lineOf(await this.command(order), "result") ?? {};
    if (result === "halted" || (result === "refused" && order.kind !== "abort"))
      await this.command({ kind: "abort", isForced: true });
    assert.ok(this.#history.last.stage === undefined, "the stage stays open without faults");
  }

  #wayOut(): Order | undefined {
    const { stage } = this.#history.last;
    if (stage === undefined) return undefined;
    const again = {
      kind: "deploy",
      file: stage.file,
      batch: "2",
      skip: [],
      machines: undefined,
    } as const;
    return this.choices.pick<Order>([
      { kind: "abort" },
      { kind: "abort" },
      { kind: "continue" },
      again,
    ]);
  }

  async #setAlarm(action: api.AlarmRequest["action"]): Promise<void> {
    const request = { action, alarm: api.ALARM_TYPE.NOSPACE, memberID: 1n };
    const send = () => this.#world.fixture.rpc.call(maintenance.alarm, request);
    while (!this.#isOver && !(await send().catch(() => {}))) await sleep(CHECK_MS);
  }

  /** Waits until each machine has the key's file as far as it can, and reports that. */
  async #converge(): Promise<void> {
    const read: Parameters<typeof readRows>[0] = (it) => this.#world.fixture.rpc.call(kv.range, it);
    for (const end = performance.now() + CONVERGE_MS_MAX; !this.#isOver; await sleep(500)) {
      const [file, { rows }] = [(await this.client.get(KEY))!.text, await readRows(read, FOLDER)];
      const late = [...this.agents].filter(({ machine }) => {
        const flaw = flawOf(file, machine.name);
        const states = rows.filter((row) => row.machine === machine.name).map((row) => row.state);
        const isWritten = flaw === "check" || machine.file === file;
        const isLoaded = flaw === "check" || flaw === "reload" || machine.loads.at(-1) === file;
        const isCurrent = states.every((state) => state === "current");
        const isReported = flaw === "flap" || (flaw ? states.includes("failed") : isCurrent);
        return !isWritten || !isLoaded || states.length !== machine.entries.length || !isReported;
      });
      if (late.length === 0) return;
      const names = late.map(({ machine }) => `${machine.name} has "${machine.file}"`);
      assert.ok(
        performance.now() < end,
        `the key has "${file}", but ${names}: ${JSON.stringify(rows)}`,
      );
    }
  }

  async #onStep(step: string, actor: Actor): Promise<void> {
    const due = this.#triggers.filter((it) => it.step === step && --it.count === 0);
    this.#triggers = this.#triggers.filter((it) => !due.includes(it));
    for (const { fault, victim } of due) {
      const agent = [...this.agents].find(({ machine }) => machine.name === victim) ?? actor.agent;
      this.#note(`FAULT ${fault}, at ${step}`);
      const injected = Promise.resolve(FAULTS[fault]!.inject(this, { ...actor, agent }));
      this.meanwhile(injected);
      if ((await injected.catch(() => false)) !== false) this.occurred.push(fault, step);
    }
  }

  async #keepChecking(): Promise<void> {
    for (let known = 1; !this.#isOver; await sleep(CHECK_MS)) {
      await this.#check();
      if (this.#history.states.length > known) await this.#takeSnapshot(this.#triggers);
      known = this.#history.states.length;
    }
  }

  /** It takes none while no majority runs, or if no restore will need it. */
  async #takeSnapshot(triggers: readonly Trigger[]): Promise<void> {
    if (!triggers.some(({ fault }) => fault === RESTORE)) return;
    const snapshot = await this.inTurn(() => this.#world.backups!.take()).catch(() => {});
    if (snapshot) this.#snapshots.push(snapshot);
  }

  #check(): Promise<void> {
    return this.inTurn(() => this.#model.check());
  }

  async #awaitBackground(): Promise<void> {
    while (this.#background.size > 0) await Promise.all(this.#background);
  }

  #note(text: string): void {
    this.log.push(`${((performance.now() - this.#beganAt) / 1000).toFixed(1).padStart(6)} ${text}`);
  }
}
