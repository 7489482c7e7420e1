/** How `run --for` passes settings whose names no ordinary variable can have. */
import { anyTextToBytes, bytesToAnyText } from "../../../common/base/index.ts";
import {
  type Entry,
  isAllowed,
  type Naming,
  variableName,
  variablesOf,
} from "../../../wire/key-files/index.ts";
import {
  overlay,
  type Property,
  propertiesAsJson,
  propertiesOf,
  segmentsOf,
} from "../../../wire/properties/index.ts";

export interface Framework {
  /** The allowed settings of one prefix. Throws `KeyFileError` or `PropertyError`. */
  settingsOf(entries: readonly Entry[], naming: Naming): Property[];
  /** The variables for the settings of all prefixes, of which later ones win. */
  environmentOf(layers: readonly (readonly Property[])[]): Map<string, string>;
}

/**
 * Spring would read `ROUTES_0_ID`, but such names lose the case and the dashes of a map's keys, as
 * in `logging.level.com.example.Cart`. Its variable for JSON keeps them.
 */
const spring: Framework = {
  settingsOf: (entries, naming) => propertiesOf(allowedOf(entries, naming)),
  environmentOf(layers) {
    return new Map([["SPRING_APPLICATION_JSON", propertiesAsJson(overlay(layers))]]);
  },
};

/** By the rule of MicroProfile Config, `%dev.hosts[0]` is `_DEV_HOSTS_0_`. */
const quarkus: Framework = {
  settingsOf(entries, naming) {
    const properties = propertiesOf(allowedOf(entries.map(asQuarkusNests), naming));
    const flat = properties.map(({ name, value }) => ({
      name: anyTextToBytes(name),
      value: anyTextToBytes(value),
    }));
    // This refuses dangerous and colliding names. The items of an allowed list are allowed.
    variablesOf(flat, { ...ANY_NAME, ...naming, allowed: ["*", ...(naming.allowed ?? [])] });
    return properties;
  },
  environmentOf(layers) {
    // Unlike Spring, Quarkus tells `maxSize` from `max-size`.
    const joined = overlay(layers, (name) => name);
    return new Map(joined.map(({ name, value }) => [variableName(name, ANY_NAME), value]));
  },
};

export const FRAMEWORKS: ReadonlyMap<string, Framework> = new Map([
  ["spring", spring],
  ["quarkus", quarkus],
]);

const ANY_NAME: Naming = { replacesAll: true };

function allowedOf(entries: readonly Entry[], naming: Naming): Entry[] {
  return entries.filter(({ name }) =>
    isAllowed(variableName(bytesToAnyText(name), ANY_NAME), naming),
  );
}

/** In Quarkus's YAML, a nested name with dots is one segment, and `~` stands for its parent. */
function asQuarkusNests(entry: Entry): Entry {
  const key = bytesToAnyText(entry.name);
  if (key.endsWith("/")) return entry;
  const segments = segmentsOf(key)
    .filter((segment) => segment !== "~")
    .map((one, at) => (at > 0 && one.includes(".") && !one.includes('"') ? `"${one}"` : one));
  return { name: anyTextToBytes(segments.join("/")), value: entry.value };
}
