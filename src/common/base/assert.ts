/**
 * Throws when a rule of the program itself is broken. Never use this for bad input: a failed
 * assertion is a bug, and the process must stop.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(`assertion failed: ${message}`);
}

/** Marks the branch that the types say cannot be taken. */
export function unreachable(value: never): never {
  throw new Error(`unreachable: ${JSON.stringify(value)}`);
}
