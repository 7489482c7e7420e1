/**
 * V8's flags for the processes of tests and samples. These processes end before the highest
 * compiler tier or parallel collections pay off, and they have no idle core for that work. The
 * programs that they start keep their own flags.
 */
export const ENGINE_FLAGS: readonly string[] = [
  "--max-opt=2",
  "--single-threaded-gc",
  "--min-semi-space-size=16",
  "--initial-old-space-size=128",
  // Otherwise the buffers of every few members that start cause a full collection.
  "--external-memory-accounted-in-global-limit",
];
