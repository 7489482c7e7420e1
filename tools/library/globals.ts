/**
 * In the bundles of the libraries these names replace the globals. Test runners fake the global
 * timers, which would stop every call, and run tests in realms whose `Uint8Array` is not the class
 * of Node's buffers. A simulated browser, such as jsdom, lacks some globals or parts of them.
 */
import { Buffer } from "node:buffer";
import nodeCrypto from "node:crypto";
import hooks from "node:perf_hooks";
import timers from "node:timers";
import url from "node:url";
import util from "node:util";

// Some runners also fake the modules of Node, so these values are read once, at the import.
export const { setTimeout, clearTimeout, setInterval, setImmediate, clearImmediate } = timers;
export const { performance } = hooks;
export const { TextDecoder, TextEncoder } = util;
export const { URL, URLSearchParams } = url;
export const queueMicrotask = (work: () => void): void => void Promise.resolve().then(work);
export const Uint8Array: Uint8ArrayConstructor = Object.getPrototypeOf(Buffer);

// Node loads the Web Crypto API at its first use. The annotation lets a bundle without one drop it.
export const crypto = /* @__PURE__ */ (() => nodeCrypto.webcrypto)();

export function structuredClone<T>(value: T): T {
  if (typeof globalThis.structuredClone === "function") return globalThis.structuredClone(value);
  const { deserialize, serialize } = process.getBuiltinModule("node:v8");
  return deserialize(serialize(value));
}

/** The substitute for the jsdom of Jest 29 keeps its listeners until their signals abort. */
function anySignal(signals: AbortSignal[]): AbortSignal {
  if (typeof globalThis.AbortSignal.any === "function") return globalThis.AbortSignal.any(signals);
  const any = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) any.abort(signal.reason);
    else signal.addEventListener("abort", () => any.abort(signal.reason), { once: true });
  }
  return any.signal;
}

export { anySignal as "AbortSignal.any" };
