/**
 * What the long-running programs on the client share: their flags for endpoints, their log and
 * ports, their end on a signal, and the way to run a local command.
 */
export { endpointFlags, findEndpoints } from "./endpoints.ts";
export { counter, gauge } from "./metrics.ts";
export { addressesOf, openLog, openPort, runUntilSignal, stopAtSignal } from "./process.ts";
export { type CommandOptions, type CommandResult, runCommand } from "./run-command.ts";
export { TLS_DEFAULTS } from "./tls-defaults.ts";
