/** Members, agents and commands inside this process. The agents' files and commands are real. */
import { existsSync } from "node:fs";
import type { TestContext } from "node:test";
import { useVirtualTime } from "../../../src/common/timers/testkit.ts";
import { cluster } from "../../../src/server/embedded/index.ts";
import { Fixture } from "../../lib/clients/fixture.ts";
import { dropDir, freshDir } from "../../lib/processes.ts";
import { Gate, guardFiles } from "./gate.ts";
import { LocalAgent } from "./local-agent.ts";
import { LocalCommand } from "./local-command.ts";
import { Machine } from "./machine.ts";
import type { World, WorldKind } from "./world.ts";

/** The virtual clock does not wait for a disk, and no fault here loses what is not synced. */
const FOLDER = existsSync("/dev/shm") ? "/dev/shm" : undefined;

/** Call this once, before the first world opens. Disposing of the result ends the virtual time. */
export function prepareProcess(): Disposable {
  const ended = new AbortController();
  guardFiles();
  useVirtualTime({ signal: ended.signal } as TestContext);
  return { [Symbol.dispose]: () => ended.abort() };
}

export const IN_PROCESS: WorldKind = {
  steps: {
    "command: before a write": 4,
    "command: after a write": 4,
    "command: before a call": 250,
    "command: after a call": 250,
    "agent: before a call": 4,
    "agent: after a call": 4,
    "agent: at a message": 25,
    "agent: before the new file": 2,
    "agent: after the check": 2,
    "agent: before the rename": 2,
    "agent: after the rename": 2,
    "agent: after the reload": 2,
    "agent: in a health check": 100,
  },
  hasBackups: true,
  hasParts: true,
  isMixed: false,
  open,
};

async function open(members: number): Promise<World> {
  const server = await cluster(members, { port: false });
  const fixture = new Fixture({ endpoints: server.endpoints });
  const parent = fixture.rpc;
  const dirs: string[] = [];
  const [writes, writing] = [new Gate(async () => {}), new Set<Promise<unknown>>()];
  const write = async <T>(send: () => Promise<T>): Promise<T> => {
    await writes.pass();
    const sent = send();
    writing.add(sent);
    return sent.finally(() => writing.delete(sent));
  };
  return {
    fixture,
    addAgent(options, onStep) {
      dirs.push(freshDir(FOLDER));
      return new LocalAgent(new Machine(options, dirs.at(-1)!), parent, onStep);
    },
    startCommand: (order, onLine, onStep) =>
      new LocalCommand(order, { parent, write, onLine, onStep }),
    async killLeader() {
      const leader = await server.leader();
      await leader.kill();
      return () => leader.restart();
    },
    backups: {
      take: () => server.snapshot(),
      restore: (snapshot, bumpRevision) => server.restore(snapshot, { bumpRevision }),
      async withoutWrites(work) {
        writes.pause();
        // A write that has just passed the gate joins the set before the next turn.
        await new Promise(setImmediate);
        await Promise.allSettled(writing);
        await work().finally(() => writes.resume());
      },
    },
    async [Symbol.asyncDispose]() {
      await fixture.close();
      await server.close();
      dirs.forEach(dropDir);
    },
  };
}
