/**
 * Keys as the properties of a Java program: `db/port` is `db.port`, and a list in JSON is
 * `hosts[0]`, `hosts[1]` and so on. The module needs no library, since members use it too.
 * docs/reference/spring.md has the rules.
 *
 * In reading order: `names.ts` spells and compares names, `from-keys.ts` makes the properties, and
 * `write.ts` writes them as a `.properties` file or as JSON.
 */
export {
  isStructured,
  type Property,
  PropertyError,
  propertiesInSteps,
  propertiesOf,
} from "./from-keys.ts";
export { overlay, propertyName, relaxedName, segmentsOf } from "./names.ts";
export { propertiesAsJson, propertyLine, writeProperties } from "./write.ts";
