/** Where a JSON Schema of any draft holds other schemas. */

const words = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** Keywords that hold a schema or a list of schemas, and those that hold schemas by name. */
const DIRECT = words(`additionalProperties propertyNames items additionalItems prefixItems contains
  not if then else allOf anyOf oneOf unevaluatedProperties`);
const NAMED = words("properties patternProperties dependentSchemas dependencies $defs definitions");
const DESCRIPTION = /^(?:\$comment$|examples$|x-)|descriptions?$/i;

/**
 * The value of a keyword, with each schema in it replaced. `map` also gets the schema's name or
 * index, if it has one. Undefined if the keyword holds no schemas.
 */
export function mapSubschemas(
  keyword: string,
  value: unknown,
  map: (schema: unknown, ...name: (string | number)[]) => unknown,
): unknown {
  if (DIRECT.has(keyword))
    return Array.isArray(value) ? value.map((each, at) => map(each, at)) : map(value);
  if (!NAMED.has(keyword) || !isObject(value)) return undefined;
  // `dependencies` has lists of names among its schemas.
  const mapped = (name: string) =>
    Array.isArray(value[name]) ? value[name] : map(value[name], name);
  return Object.fromEntries(Object.keys(value).map((name) => [name, mapped(name)]));
}

/** A schema with the same rules, but without its texts for people and editors. */
export function withoutDescriptions(schema: unknown): unknown {
  if (!isObject(schema)) return schema;
  return Object.fromEntries(
    Object.entries(schema)
      .filter(([keyword]) => !DESCRIPTION.test(keyword))
      .map(([keyword, value]) => [
        keyword,
        mapSubschemas(keyword, value, withoutDescriptions) ?? value,
      ]),
  );
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
