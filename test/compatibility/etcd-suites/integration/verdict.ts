/** Judges the run of one test by its exit status and the output of `go test -v`. */

export interface Verdict {
  readonly outcome: "passed" | "failed" | "skipped";
  /** Why the test has not passed. */
  readonly reason?: string;
}

export const FAILED_ASSERTION = "an assertion failed";

/** The two exceptions are refused starts, which some tests provoke. */
const CRASH = /"level":"(?:fatal|panic)"[^}]{0,200}"msg":"(?!discovery failed|listener failed)/;

export function verdictOf(code: number, output: string): Verdict {
  const failed = (reason: string): Verdict => ({ outcome: "failed", reason });
  const panic = /^panic: .*/m.exec(output);
  if (panic !== null) return failed(panic[0]);
  if (/^--- FAIL/m.test(output)) return failed(FAILED_ASSERTION);
  if (code !== 0) return failed(`exit status ${code}`);
  // An embedded server would take its test with it, but the other processes can hide a crash.
  if (CRASH.test(output)) return failed("a server logged a fatal error");
  if (output.includes("--- SKIP")) return { outcome: "skipped", reason: "by the test itself" };
  // process.go prints this. Some tests embed etcd by themselves, and say nothing about the program.
  if (!output.includes("started a server process")) return failed("it started no server process");
  return { outcome: "passed" };
}
