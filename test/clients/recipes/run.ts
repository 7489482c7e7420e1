import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Prng } from "../../../src/common/base/index.ts";
import { type Client, connect } from "../../../src/client/sdk/index.ts";
import { cluster, type TestCluster } from "../../../src/server/embedded/index.ts";
import { CONTENTION_SCENARIOS } from "./contention.ts";
import { COPY_SCENARIOS } from "./copies.ts";
import { type Fault, FAULT_NAMES, type FaultName, FAULTS, SILENCE_MS } from "./faults.ts";
import { LOCK_SCENARIOS } from "./locks.ts";
import { BRIEF, CUES, FLAGS, insist, type Scenario, type Fixture, track } from "./fixture.ts";

const SCENARIOS = { ...LOCK_SCENARIOS, ...CONTENTION_SCENARIOS, ...COPY_SCENARIOS };
const USERS = { app: { password: "secret", readWrite: ["app/"] } };

/** While an act lasts, the clock is pushed at this interval by a third of a brief TTL. */
const PUSH_INTERVAL_MS = 100;
/** The pause between two checks of a claim. Most checks are calls of the cluster. */
const POLL_MS = 40;
/** Pushes before an act counts as hanging. The limit only turns a hang into a failure. */
export const PATIENCE = 600;

/**
 * Plays all scenarios at once on one cluster, through one fault. The seed chooses the victim, the
 * roles of the clients, the writes, and whether there are users and ports; it does not fix the
 * order of events. Rejects with the promise that was broken.
 */
export async function run(name: FaultName, seed: number, patience = PATIENCE): Promise<void> {
  const fault: Fault = FAULTS[name];
  const random = new Prng(seed * FAULT_NAMES.length + FAULT_NAMES.indexOf(name));
  const user = random.oneIn(2) ? { name: "app", password: USERS.app.password } : undefined;
  const port = random.oneIn(2) ? 0 : false;
  await using servers = await cluster(3, { flags: FLAGS, port, users: user && USERS });
  await using stack = new AsyncDisposableStack();
  const clients = [0, 1, 2].map((i) => {
    const endpoints = rotated(servers.endpoints, i);
    return stack.use(connect({ endpoints, user, silenceMs: SILENCE_MS, timeoutMs: Infinity }));
  });
  const players = Object.entries(SCENARIOS).map(([title, scenario]) =>
    stack.use(new Player(title, scenario, { clients, fault, random: new Prng(random.next()) })),
  );
  const cues = CUES.values();
  const act = () => playUntil(cues.next().value, { players, servers, patience });
  await act();
  const backup = await servers.snapshot();
  await act();
  const leader = await servers.leader();
  const victim = random.oneIn(2) ? leader : servers.members[random.below(3)]!;
  const target = { servers, leader, victim, backup, random };
  await fault.begin(target);
  await act();
  await fault.end(target);
  await act();
}

async function playUntil(
  cue: string | undefined,
  { players, servers, patience }: { players: Player[]; servers: TestCluster; patience: number },
): Promise<void> {
  const playing = Promise.all(players.map((player) => player.playUntil(cue)));
  const outcome = track(playing);
  for (let pushes = 0; pushes < patience; pushes++) {
    await Promise.race([playing, sleep(PUSH_INTERVAL_MS)]);
    if (outcome.isSettled) return;
    // Leases without an owner expire, and requests that went to a failed leader time out.
    await servers.clock.advance((BRIEF.ttl * 1000) / 3);
  }
  const claims = players.flatMap(({ title, awaited }) => (awaited ? `${title}: ${awaited}` : []));
  throw new Error(`never came true before the ${cue ?? "end"}: ${claims.join("; ")}`);
}

/** Runs one scenario, and knows the claim that the scenario waits for. */
class Player {
  readonly title: string;
  /** Undefined between the acts. */
  awaited: string | undefined;
  readonly #acts: ReturnType<Scenario>;
  readonly #ending = new AbortController();

  constructor(
    title: string,
    scenario: Scenario,
    { clients, fault, random }: Pick<Fixture, "fault" | "random"> & { clients: Client[] },
  ) {
    this.title = title;
    const [a, b, c] = rotated(clients, random.below(3)).map((one) =>
      one.namespace(`app/${title}/`),
    );
    this.#acts = scenario({ clients: [a!, b!, c!], fault, random, eventually: this.#eventually });
  }

  async playUntil(cue: string | undefined): Promise<void> {
    this.awaited = "a call returns";
    try {
      assert.equal((await this.#acts.next()).value, cue);
    } catch (cause) {
      throw new Error(`${this.title}, before the ${cue ?? "end"}: ${String(cause)}`, { cause });
    }
    this.awaited = undefined;
  }

  [Symbol.dispose](): void {
    this.#ending.abort();
  }

  readonly #eventually: Fixture["eventually"] = async (claim, holds) => {
    const { signal } = this.#ending;
    this.awaited = claim;
    while (!(await insist(async () => holds()))) await sleep(POLL_MS, undefined, { signal });
    this.awaited = "a call returns";
  };
}

const rotated = <T>(items: T[], by: number): T[] => [...items.slice(by), ...items.slice(0, by)];
