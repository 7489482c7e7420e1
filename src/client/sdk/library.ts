/**
 * A program may hold several copies of this library, such as one in each bundle of Next.js. A copy
 * never reads the state of another copy's client. It hands the whole call to the copy that has made
 * the client, so only public functions pass between two minor versions.
 */
import type * as exported from "./index.ts";

/** The major version of the package. Copies work together if it is the same. */
export const MAJOR = 2;

/** The property by which clients, namespaces and transactions name their `Library`. */
export const LIBRARY: unique symbol = Symbol.for("quord.library");

export const NO_CLIENT = "the first argument must be a client from connect(), or a namespace of it";
const ONE_VERSION = 'install one version ("npm ls quord" lists them)';

/**
 * The public functions of one copy that take a client or a transaction. A function that is added
 * here is missing in older copies, so it must be optional.
 */
export interface Library
  extends Pick<typeof exported, "discover" | "op" | "register" | "watchCache" | "watchConfig"> {
  readonly major: number;
}

/**
 * The copy that has made a client, a namespace or a transaction; undefined for other values. Throws
 * a TypeError if that copy is of another major version.
 */
export function libraryOf(handle: unknown): Library | undefined {
  const library: Library | undefined = Object(handle)[LIBRARY];
  if (library === undefined || library.major === MAJOR) return library;
  throw new TypeError(
    `quord ${MAJOR}.x cannot use a client of quord ${library.major}.x; ${ONE_VERSION}`,
  );
}

/** Like `libraryOf`, but throws a TypeError for anything but a client or a namespace. */
export function libraryOfClient(client: exported.KeySpace): Library {
  const library = libraryOf(client);
  if (library === undefined || typeof client.namespace !== "function")
    throw new TypeError(NO_CLIENT);
  return library;
}

/**
 * Makes `instanceof` accept the instances of the same classes in other copies. The keys identify
 * the classes, because a minifier changes their names.
 */
export function shareClasses(classes: Record<string, { readonly prototype: object }>): void {
  for (const [name, shared] of Object.entries(classes)) {
    const brand = Symbol.for(`quord.${MAJOR}.${name}`);
    Object.defineProperty(shared.prototype, brand, { value: true });
    Object.defineProperty(shared, Symbol.hasInstance, {
      value(this: unknown, value: unknown): boolean {
        // A user's subclass inherits this method, and must not accept all instances of its base.
        if (this !== shared) return Function.prototype[Symbol.hasInstance].call(this, value);
        return brand in Object(value);
      },
    });
  }
}
