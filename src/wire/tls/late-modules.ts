/**
 * Loaded at its first use: loading takes longer than a short command runs, and 3 MB of a member's
 * memory. Never call `toLegacyObject` of Node's certificates: before this module is loaded, that
 * call enters a cycle of Node's own modules, and leaves `createSecureContext` undefined for good.
 */
export const tls = () => process.getBuiltinModule("node:tls");
