/** The names of properties, as Spring Boot spells and compares them. */

/** Further indexes of a name are not looked at, so that the work stays linear. */
const INDEXES_MAX = 8;

/** A setting for fault tolerance after the whole name of a class: `a.Till/pay/Retry/delay`. */
const OF_A_CLASS =
  /^[^/]*\.[A-Z][\w$]*\/(?:[a-z]\w*\/)?(?:Asynchronous|Bulkhead|CircuitBreaker|Fallback|Retry|Timeout)\/[a-z]\w*$/;

/** `cors/[/api]/max-age` becomes `cors[/api].max-age`, and `stock/mp-rest/url` stays as it is. */
export function propertyName(key: string): string {
  const { nested, literal } = splitMicroProfile(key);
  return segmentsOf(nested).reduce(childName, "") + literal;
}

/**
 * Splits off the end of a key whose slashes surely belong to a name of MicroProfile, such as
 * `/mp-rest/url`. For other keys, `literal` is empty.
 */
export function splitMicroProfile(key: string): { nested: string; literal: string } {
  const at = key.indexOf(OF_A_CLASS.test(key) ? "/" : "/mp-rest/");
  return at > 0
    ? { nested: key.slice(0, at), literal: key.slice(at) }
    : { nested: key, literal: "" };
}

/** The name of a member of `parent`, which is empty at the top. */
export function childName(parent: string, member: string): string {
  return parent === "" || member.startsWith("[") ? parent + member : `${parent}.${member}`;
}

/**
 * Splits a key at its slashes, and drops empty segments. A slash in Spring's brackets or in
 * Quarkus's quotes is part of a name.
 */
export function segmentsOf(key: string): string[] {
  const segments = [""];
  for (const [part] of key.matchAll(/\[[^[\]]*\]|"[^"]*"|[^["/]+|./g)) {
    if (part === "/") segments.push("");
    else segments[segments.length - 1] += part;
  }
  return segments.filter(Boolean);
}

/** One spelling for `maxSize`, `max-size` and `max_size`. Text in brackets stays as it is. */
export function relaxedName(name: string): string {
  return name.replaceAll(/\[[^[\]]*\]|[^[]+/g, (part) =>
    part.startsWith("[") ? part : part.toLowerCase().replaceAll(/[-_]/g, ""),
  );
}

/**
 * Joins layers of settings as Spring's binder does. A later layer wins for each name in any
 * spelling, and its list replaces all items of an earlier one. A list is known by its item 0, since
 * `codes[404]` is a member of a map. `spell` gives equal names one spelling.
 */
export function overlay<T extends { readonly name: string }>(
  layers: readonly (readonly T[])[],
  spell: (name: string) => string = relaxedName,
): T[] {
  const replaced = new Set<string>();
  const kept = layers.toReversed().map((layer) => {
    const own = layer.filter(({ name }) => {
      const spelled = spell(name);
      const indexes = [...spelled.matchAll(/\[\d*\]/g)].slice(0, INDEXES_MAX);
      const isInReplaced = indexes.some(({ index }) => replaced.has(spelled.slice(0, index)));
      return !replaced.has(spelled) && !isInReplaced;
    });
    for (const { name } of layer) replaced.add(spell(name).split(/\[0?\]/, 1)[0]!);
    return own;
  });
  return kept.toReversed().flat();
}
