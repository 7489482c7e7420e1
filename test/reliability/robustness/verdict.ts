/** Reads the verdict of one scenario from the output of `go test -v`, with the members' logs. */
import { crashIn } from "../../compatibility/etcd-suites/crash.ts";

export interface Verdict {
  /** A run is inconclusive if every check held, but it cannot count as a pass. */
  readonly outcome: "passed" | "failed" | "inconclusive";
  readonly detail: string;
}

/** The suite passes without the last two if it has found no requests in the WALs. */
const VALIDATIONS = ["Linearization", "Watch validation", "Serializable validation"];

/** Messages of the test itself. Those of its logger and its helpers come from other files. */
const ERROR = /^ +(?:main_test|quord_test|traffic)\.go:\d+: (.*)|^(panic: .*)|Error: +\t(.*)/gm;
/**
 * Errors that say nothing against the server: the traffic was too slow, or a running member renamed
 * or removed a snapshot file while the suite copied its directory for the report.
 */
const DISTURBANCE = /^Requiring minimal|\bopen member\/snap\/(tmp-\d+|\S+\.snap): no such file/;
const MISSED_RATE = /^Requiring minimal .* got ([\d.]+) qps/;
const RATE = /traffic before failure injection.*"qps": (\d+)/;

export function verdictOf(output: string): Verdict {
  const errors = [...output.matchAll(ERROR)].map((found) => found.slice(1).join(""));
  const reported = errors.find((error) => error !== "" && !DISTURBANCE.test(error));
  const failure = crashIn(output) ?? reported ?? gapIn(output);
  if (failure !== undefined) return { outcome: "failed", detail: failure };
  const fault = /^fault: (.*)/m.exec(output)![1]!;
  const isReached = wasReached(fault, output);
  if (!isReached && fault.endsWith("=panic"))
    return { outcome: "failed", detail: "the member ended, but not at its failpoint" };
  const disturbance = errors.find((error) => DISTURBANCE.test(error));
  if (disturbance === undefined && !/^PASS$/m.test(output))
    return { outcome: "failed", detail: "the test did not pass" };
  if (!isReached) return { outcome: "inconclusive", detail: "the fault was not reached" };
  if (disturbance !== undefined) return { outcome: "inconclusive", detail: disturbance };
  return { outcome: "passed", detail: `${RATE.exec(output)?.[1]} calls/s` };
}

/** Whether the run has served calls, reached its fault and kept every check, but at a low rate. */
export function isOnlySlow({ outcome, detail }: Verdict): boolean {
  return outcome === "inconclusive" && Number(MISSED_RATE.exec(detail)?.[1]) > 0;
}

/** Names what the suite has left unchecked without failing. */
function gapIn(output: string): string | undefined {
  if (output.includes("Failed to read WAL")) return "etcd cannot read a member's WAL";
  const missing = VALIDATIONS.find((name) => !output.includes(`${name} success`));
  return missing && `${missing} did not succeed`;
}

/** The suite takes any exit of the member for its failpoint, and checks no sleep or snapshot. */
function wasReached(fault: string, output: string): boolean {
  if (fault.includes("=")) return output.includes(`failpoint reached: ${fault}`);
  if (fault !== "blackholeUntilSnapshot") return output.includes("Finished triggering failpoint");
  return output.lastIndexOf('"applied snapshot"') > output.indexOf("Traffic restored");
}
