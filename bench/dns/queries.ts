/** Sends queries for all services with dnsperf: over UDP with EDNS, 20 at a time. */
import { cpuSeconds } from "../../test/lib/cpu.ts";
import { freshFile } from "../../test/lib/daemon.ts";
import { run } from "../../test/lib/processes.ts";
import { needProgram } from "../../test/lib/system-programs.ts";
import { DOMAIN, INSTANCES, type NameServer, SERVICES } from "./servers.ts";

/** The CPU time of a query in µs, in the name server and in its store. */
export interface Cost {
  readonly own: number;
  readonly store: number;
}

/** The arguments with which dnsperf asks for records of this type. */
export function queries(type: "A" | "SRV"): string[] {
  return ["-d", freshFile("queries", SERVICES.map((one) => `${one}.${DOMAIN} ${type}\n`).join(""))];
}

/** Throws unless every query was answered, with at least 16 bytes for each instance. */
export async function ask(
  { name, pid, storePid, port }: NameServer,
  args: readonly string[],
): Promise<Cost & { readonly perSecond: number }> {
  const used = (): Cost => ({ own: cpuSeconds(pid), store: storePid ? cpuSeconds(storePid) : 0 });
  const before = used();
  const target = ["-s", "127.0.0.1", "-p", String(port), "-e", "-q", "20"];
  const { stdout, stderr } = await run(needProgram("dnsperf"), [...target, ...args]);
  const after = used();
  const count = Number(/NOERROR (\d+) \(100\.00%\)/.exec(stdout)?.[1]);
  const isWhole = Number(/, response (\d+)/.exec(stdout)?.[1]) > 16 * INSTANCES;
  if (!(count > 0 && isWhole && /Queries lost: +0 /.test(stdout))) {
    throw new Error(`${name} has not answered all queries:\n${stdout}${stderr}`);
  }
  const micros = (part: keyof Cost): number => ((after[part] - before[part]) * 1e6) / count;
  const perSecond = Number(/Queries per second: +(\S+)/.exec(stdout)?.[1]);
  return { own: micros("own"), store: micros("store"), perSecond };
}
