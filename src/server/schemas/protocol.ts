/**
 * The thread gets a `SchemaJob` as a message and answers with a `SchemaAnswer`. Meanwhile it writes
 * its step into a number that both threads share: one of these, or the index of the entry in work.
 */
export const STEP = { waiting: -2, compiling: -1 } as const;

/** The most bytes of a value that is checked against a rule. A larger value breaks that rule. */
export const VALUE_BYTES_MAX = 2 * 1024 * 1024;
