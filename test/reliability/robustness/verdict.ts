/** Reads the verdict of one scenario from the output of `go test -v`, with the members' logs. */

export interface Verdict {
  /** A run is inconclusive if every check held, but it had too little traffic or no fault. */
  readonly outcome: "passed" | "failed" | "inconclusive";
  readonly detail: string;
}

/** The suite passes without the last two if it has found no requests in the WALs. */
const VALIDATIONS = ["Linearization", "Watch validation", "Serializable validation"];

/** Messages of the test itself. Those of its logger and its helpers come from other files. */
const ERROR = /^ +(?:main_test|quord_test|traffic)\.go:\d+: (.*)|^(panic: .*)|Error: +\t(.*)/gm;
const LOW_RATE = /^Requiring minimal/;
const RATE = /traffic before failure injection.*"qps": (\d+)/;

export function verdictOf(output: string): Verdict {
  const errors = [...output.matchAll(ERROR)].map((found) => found.slice(1).join(""));
  const isSlow = errors.some((error) => LOW_RATE.test(error));
  const failure = errors.find((error) => error !== "" && !LOW_RATE.test(error)) ?? gapIn(output);
  if (failure !== undefined) return { outcome: "failed", detail: failure };
  const fault = /^fault: (.*)/m.exec(output)![1]!;
  const isReached = wasReached(fault, output);
  if (!isReached && fault.endsWith("=panic"))
    return { outcome: "failed", detail: "the member ended, but not at its failpoint" };
  const rate = `${RATE.exec(output)?.[1]} calls/s`;
  if (!isSlow && !/^PASS$/m.test(output))
    return { outcome: "failed", detail: "the test did not pass" };
  if (!isReached) return { outcome: "inconclusive", detail: "the fault was not reached" };
  if (isSlow) return { outcome: "inconclusive", detail: `${rate} are too few` };
  return { outcome: "passed", detail: rate };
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
