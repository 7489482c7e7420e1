/** Finds the part of a schema that a `$ref` means (JSON Schema Core 2020-12, section 8.2). */

/** The address of a schema without an `$id`. Nothing is ever fetched from an address. */
export const DEFAULT_BASE = "policy:/";

export class References {
  /** The JSON pointers of the parts that have an address or an anchor. */
  readonly #pointers = new Map<string, string>([[`${DEFAULT_BASE}#`, "#"]]);

  /** Records an `$id`, or an anchor as `#NAME`. Returns the base for all within that part. */
  add(id: string, base: string, pointer: string): string {
    const [address, fragment] = resolved(id, base);
    for (const name of [`${address}#`, `${address}#${fragment}`])
      if (!this.#pointers.has(name)) this.#pointers.set(name, pointer);
    return address;
  }

  /** A JSON pointer from the top, at which there may be nothing; undefined for another file. */
  pointerOf(reference: string, base: string): string | undefined {
    const [address, fragment] = resolved(reference, base);
    if (!fragment.startsWith("/")) return this.#pointers.get(`${address}#${fragment}`);
    return this.#pointers.get(`${address}#`)?.concat(fragment);
  }
}

export function pointerTo(parent: string, ...names: (string | number)[]): string {
  const escaped = names.map((name) => `${name}`.replaceAll("~", "~0").replaceAll("/", "~1"));
  return [parent, ...escaped].join("/");
}

/** The names that a JSON pointer has after its beginning. */
export function namesOf(pointer: string): string[] {
  const [, ...escaped] = pointer.split("/");
  return escaped.map((name) => name.replaceAll("~1", "/").replaceAll("~0", "~"));
}

/** Undefined if there is nothing at the pointer. */
export function valueAt(root: unknown, pointer: string): unknown {
  const child = (parent: unknown, name: string): unknown =>
    Object.getOwnPropertyDescriptor(parent ?? {}, name)?.value;
  return namesOf(pointer).reduce(child, root);
}

function resolved(reference: string, base: string): [address: string, fragment: string] {
  const [path = "", ...rest] = reference.split("#");
  return [path === "" ? base : (URL.parse(path, base)?.href ?? path), decoded(rest.join("#"))];
}

function decoded(fragment: string): string {
  try {
    return decodeURIComponent(fragment);
  } catch {
    return fragment;
  }
}
