/** How soon a new member and the command-line tool answer. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { ctlProgram, type Kind } from "../../test/lib/binaries.ts";
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { median } from "../../test/lib/figures.ts";
import { startMember } from "../../test/lib/processes.ts";
import { secondsOf } from "../lib/usage.ts";
import type { Round } from "./results.ts";

const COMMANDS = 9;

export async function startup(kind: Kind): Promise<Round> {
  const member = await startMember(kind, { isTimed: true });
  const seconds = (performance.now() - member.startedAt) / 1000;
  const start = { seconds, cpuSeconds: cpuSeconds(member.pid) };
  const args = [`--endpoints=${member.endpoint}`, "get", "key"];
  const gets: number[] = [];
  while (gets.length < COMMANDS) {
    gets.push(await secondsOf(() => promisify(execFile)(ctlProgram(kind), args)));
  }
  await member.kill();
  return { "first-start": start, ctl: { seconds: median(gets) } };
}
