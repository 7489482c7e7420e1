/**
 * What the long-running programs on the client share: their flags for endpoints, their log and
 * ports, stopping on a signal, and running a local command.
 */
export { endpointFlags, findEndpoints } from "./endpoints.ts";
export { counter, gauge } from "./metrics.ts";
export { addressesOf, openLog, openPort, runUntilSignal, stopAtSignal } from "./process.ts";
export { type CommandOptions, type CommandResult, runCommand } from "./run-command.ts";
export { TLS_DEFAULTS } from "./tls-defaults.ts";
