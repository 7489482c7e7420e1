/**
 * In the bundles of the libraries these names replace the globals. Test runners fake the global
 * timers, which would stop every call, and run tests in realms whose `Uint8Array` is not the class
 * of Node's buffers, or that lack `TextDecoder`.
 */
import { Buffer } from "node:buffer";
import hooks from "node:perf_hooks";
import timers from "node:timers";
import util from "node:util";

// Some runners also fake the modules of Node, so these values are read once, at the import.
export const { setTimeout, clearTimeout, setInterval, setImmediate, clearImmediate } = timers;
export const { performance } = hooks;
export const { TextDecoder, TextEncoder } = util;
export const queueMicrotask = (work: () => void): void => void Promise.resolve().then(work);
export const Uint8Array: Uint8ArrayConstructor = Object.getPrototypeOf(Buffer);
