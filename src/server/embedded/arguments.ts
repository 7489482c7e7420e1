/** Checks of arguments, for programs in JavaScript. Each error names the wrong argument. */
import { inspect } from "node:util";

export function refuse(name: string, expected: string, value: unknown): never {
  throw new TypeError(`${name} must be ${expected}, not ${inspect(value, { depth: 0 })}`);
}

/** Refuses arrays, maps and promises too, which would pass for objects without fields. */
export function checkObject(name: string, value: unknown): void {
  if (Object.prototype.toString.call(value) !== "[object Object]") refuse(name, "an object", value);
}

export function checkOptions<T extends object>(
  subject: string,
  options: T,
  known: readonly (keyof T & string)[],
): void {
  checkObject(`the options of ${subject}`, options);
  const unknown = Object.keys(options).find((name) => !known.some((each) => each === name));
  if (unknown === undefined) return;
  throw new TypeError(`unknown option "${unknown}": ${subject} takes ${known.join(", ")}`);
}

export function checkRange(name: string, value: number, min: number, max: number): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw new RangeError(`${name} must be an integer from ${min} to ${max}, not ${inspect(value)}`);
}

export function checkStrings(name: string, value: readonly string[]): void {
  if (Array.isArray(value) && value.every((each) => typeof each === "string")) return;
  refuse(name, "an array of strings", value);
}

/**
 * Refuses any argument. Otherwise `servers.kill(member)` would kill all members, and `pause(1000)`
 * would pause for ever.
 */
export function checkNone(method: string, given: readonly unknown[]): void {
  if (given.some((each) => each !== undefined)) throw new TypeError(`${method} takes no arguments`);
}
