/**
 * What the long-running programs on the client share: their flags for endpoints, their log and
 * ports, and their end on a signal.
 */
export { endpointFlags, findEndpoints } from "./endpoints.ts";
export { addressesOf, openLog, openPort, runUntilSignal } from "./process.ts";
