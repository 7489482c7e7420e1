/**
 * Returns `node:tls`, which is loaded at first use because Node cannot put it into the start-up
 * snapshot of the tools. Never call `toLegacyObject` of Node's certificates: before this module is
 * loaded, that call enters a cycle of Node's own modules, and leaves `createSecureContext`
 * undefined permanently.
 */
export const tls = () => process.getBuiltinModule("node:tls");
