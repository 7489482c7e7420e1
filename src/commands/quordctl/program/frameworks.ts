/** How `run --for` passes settings whose names no ordinary variable can have. */
import {
  anyTextToBytes,
  bytesToAnyText,
  quoteText,
  withoutLineEnd,
} from "../../../common/base/index.ts";
import {
  type Entry,
  isAllowed,
  type Naming,
  variableName,
  variablesOf,
  type Warn,
} from "../../../wire/key-files/index.ts";
import {
  asQuarkusNests,
  orderProblem,
  overlay,
  overlayForQuarkus,
  type Property,
  propertiesAsJson,
  propertiesOf,
  propertyName,
  quarkusRunProblems,
  someOf,
  withoutProfile,
  withSingleProfiles,
} from "../../../wire/properties/index.ts";

export interface Framework {
  /** The allowed settings of one prefix. Throws `KeyFileError` or `PropertyError`. */
  settingsOf(entries: readonly Entry[], naming: Naming, onProblem: Warn): Property[];
  /** The variables for the settings of all prefixes, of which later ones win. */
  environmentOf(layers: readonly (readonly Property[])[]): Map<string, string>;
  /** What the program would get otherwise from these variables than from a file for each prefix. */
  problemsOf(layers: readonly (readonly Property[])[]): string[];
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
  problemsOf(layers) {
    const joined = overlay(layers);
    const kept = new Set(joined);
    // From several files, Spring fills a map with the members of the last one first.
    const fromFiles = layers.toReversed().flatMap((layer) => layer.filter((one) => kept.has(one)));
    const problem = orderProblem(fromFiles, joined);
    return problem === undefined ? [] : [problem];
  },
};

/** By the rule of MicroProfile Config, `%dev.hosts[0]` is `_DEV_HOSTS_0_`. */
const quarkus: Framework = {
  settingsOf(entries, naming, onProblem) {
    const nested = entries.map(({ name, value }) => ({
      name: anyTextToBytes(asQuarkusNests(bytesToAnyText(name))),
      value,
    }));
    findDroppedProfiles(nested, naming, onProblem);
    const properties = withSingleProfiles(propertiesOf(allowedOf(nested, naming)));
    const flat = properties.map(({ name, value }) => ({
      name: anyTextToBytes(name),
      value: anyTextToBytes(value),
    }));
    // This refuses dangerous and colliding names. The items of an allowed list are allowed.
    variablesOf(flat, { ...ANY_NAME, ...naming, allowed: ["*", ...(naming.allowed ?? [])] });
    return properties;
  },
  environmentOf(layers) {
    const joined = overlayForQuarkus(layers);
    return new Map(joined.map(({ name, value }) => [variableName(name, ANY_NAME), value]));
  },
  problemsOf: quarkusRunProblems,
};

export const FRAMEWORKS: ReadonlyMap<string, Framework> = new Map([
  ["spring", spring],
  ["quarkus", quarkus],
]);

const ANY_NAME: Naming = { replacesAll: true };

/** The allowed entries, with the values that variables have. */
function allowedOf(entries: readonly Entry[], naming: Naming): Entry[] {
  return entries
    .filter(({ name }) => isAllowed(variableName(bytesToAnyText(name), ANY_NAME), naming))
    .map(({ name, value }) => ({
      name,
      value: anyTextToBytes(withoutLineEnd(bytesToAnyText(value))),
    }));
}

/** `--allow 'SHOP_*'` passes `shop.url`, but not `%prod.shop.url`, which is `_PROD_SHOP_URL`. */
function findDroppedProfiles(entries: readonly Entry[], naming: Naming, onProblem: Warn): void {
  const dropped = entries.flatMap(({ name }) => {
    const key = bytesToAnyText(name);
    if (!key.startsWith("%")) return [];
    const variable = variableName(key, ANY_NAME);
    const plain = variableName(withoutProfile(propertyName(key)), ANY_NAME);
    return isAllowed(plain, naming) && !isAllowed(variable, naming) ? [quoteText(variable)] : [];
  });
  if (dropped.length === 0) return;
  onProblem(
    `--allow passes settings without their values for a profile: also allow ${someOf(dropped)}`,
  );
}
