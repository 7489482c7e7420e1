/** The file calls at which a test lets a fault happen. */

/** `npm run suite -- sim-member` sets this variable, and then the tests try every call. */
export const ALL_CALLS = "QUORD_SIM_ALL_CALLS";

/** The tests vary their cases by remainders of 2, 3 and 4, so the step has none of these factors. */
const STEP = 5;

/**
 * The numbers, from 1 on, of a fixed sample of the calls in a trace: the first call of each
 * operation on each file, and every fifth call.
 */
export function sampledCalls(trace: readonly string[]): number[] {
  const kinds = trace.map((line) => line.split(" ", 2).join(" "));
  const isSampled = (nth: number): boolean =>
    ALL_CALLS in process.env || nth % STEP === 0 || kinds.indexOf(kinds[nth - 1]!) === nth - 1;
  return kinds.map((_, i) => i + 1).filter(isSampled);
}
