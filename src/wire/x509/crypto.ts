/** Loaded at its first use: loading takes longer than a short command runs. */
export const crypto = () => process.getBuiltinModule("node:crypto");
