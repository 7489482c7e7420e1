/** Where Quarkus reads names otherwise than Spring. A suite compares this with SmallRye Config. */
import { bytesToAnyText, quoteText } from "../../common/base/index.ts";
import type { Entry } from "../key-files/index.ts";
import { KEEP_WHOLE, someOf } from "./advice.ts";
import { type Property, PropertyError } from "./from-keys.ts";
import { overlay, propertyName, segmentsOf, splitMicroProfile } from "./names.ts";

/** `%prod.` or `%prod,staging.` before a name. */
const PROFILES = /^%([^.]+)\./;

/** The settings of a REST client, and of an annotation for fault tolerance. */
const WITH_SLASHES =
  /\/mp-rest\/|(?:^|\/)(?:Asynchronous|Bulkhead|CircuitBreaker|Fallback|Retry|Timeout)\/[a-z]\w*$/;

/** Whether a key or a property is one that only Quarkus has. */
export function isOfQuarkus(name: string): boolean {
  // `mp` alone is also a usual name in the settings of Spring.
  const own = /^(?:%\w|quarkus(?:$|[./])|mp[./](?:config|health|jwt|messaging|openapi)[./])/;
  return own.test(name) || isMicroProfileName(name);
}

/** Whether the slashes of a name belong to it, as in `stock/mp-rest/url`. */
export function isMicroProfileName(name: string): boolean {
  return WITH_SLASHES.test(name);
}

/** In Quarkus's YAML, a nested name with dots is one segment, and `~` stands for its parent. */
export function asQuarkusNests(key: string): string {
  if (key.endsWith("/")) return key;
  const { nested, literal } = splitMicroProfile(key);
  const segments = segmentsOf(nested)
    .filter((segment) => segment !== "~")
    .map((one, at) => (at > 0 && one.includes(".") && !one.includes('"') ? `"${one}"` : one));
  return segments.join("/") + literal;
}

/**
 * Throws `PropertyError` if the keys are for Quarkus, and a file would have one of them under
 * another name. Yields the bytes that it has read, for a caller that works in slices.
 */
export function* checkNamesForQuarkus(entries: readonly Entry[]): Generator<number, void> {
  let isForQuarkus = false;
  const renamed: string[] = [];
  for (const { name } of entries) {
    yield name.length;
    const key = bytesToAnyText(name);
    isForQuarkus ||= isOfQuarkus(key);
    const losesSlashes = isMicroProfileName(key) && splitMicroProfile(key).literal === "";
    if (losesSlashes || propertyName(asQuarkusNests(key)) !== propertyName(key))
      renamed.push(quoteText(key));
  }
  if (!isForQuarkus || renamed.length === 0) return;
  throw new PropertyError(
    `the file would have Spring's names, under which Quarkus does not find ${someOf(renamed)}: ` +
      `use run --for quarkus, ${KEEP_WHOLE}`,
  );
}

/**
 * Makes `%prod.a` and `%staging.a` of `%prod,staging.a`, since a variable cannot have the comma.
 * Of two names for one profile, that with fewer profiles wins.
 */
export function withSingleProfiles(properties: readonly Property[]): Property[] {
  const profilesOf = (name: string): string[] => PROFILES.exec(name)?.[1]!.split(",") ?? [];
  const single = new Map<string, Property>();
  const count = ({ name }: Property): number => profilesOf(name).length;
  for (const { name, value } of properties.toSorted((a, b) => count(a) - count(b))) {
    const names = profilesOf(name).map((one) => `%${one.trim()}.${withoutProfile(name)}`);
    for (const one of names.length > 0 ? names : [name])
      if (!single.has(one)) single.set(one, { name: one, value });
  }
  return [...single.values()];
}

/**
 * Joins layers as Quarkus joins its sources: a later name without a profile also replaces that name
 * with any profile. Left among the variables, the one with the profile would win.
 */
export function overlayForQuarkus(layers: readonly (readonly Property[])[]): Property[] {
  return layers.reduce<Property[]>((earlier, layer) => {
    const plain = layer.filter(({ name }) => !PROFILES.test(name));
    const kept = new Set(overlay([earlier, plain], (name) => spelled(withoutProfile(name))));
    return overlay([earlier.filter((one) => kept.has(one)), layer], spelled);
  }, []);
}

/** What the variables for these layers cannot tell Quarkus. */
export function quarkusRunProblems(layers: readonly (readonly Property[])[]): string[] {
  const joined = overlayForQuarkus(layers);
  const respelled = joined.filter(({ name }) => losesSpelling(withoutProfile(name)));
  const mixed = layers.flatMap((layer, at) =>
    itemsBeside(layer, overlayForQuarkus(layers.slice(0, at)), joined),
  );
  // Quarkus reads `_PROD_EU_HOSTS_0_` as `%prod.eu.hosts[0]`. It finds a single value of the profile
  // `prod-eu` only because it asks for that value by name. A name of one part is in no map.
  const misread = joined
    .filter(({ name }) => /[.[]/.test(withoutProfile(name)))
    .map(({ name }) => PROFILES.exec(name)?.[1] ?? "")
    .filter((profile) => /[^a-z\d]/.test(profile));
  const shown = (names: readonly string[]): string => someOf([...new Set(names)].map(quoteText));
  return [
    respelled.length > 0 &&
      `as variables, the names in quotes of ${shown(respelled.map(({ name }) => name))} lose ` +
        `their case and punctuation: move these properties to the program's own file, ${KEEP_WHOLE}`,
    mixed.length > 0 &&
      `a list for a profile does not replace the list of an earlier prefix, so ${shown(mixed)} ` +
        `still count: give both lists the same profile or none, ${KEEP_WHOLE}`,
    misread.length > 0 &&
      `in variables, Quarkus finds the single values of the profile ${shown(misread)}, but not its ` +
        `lists and maps: name the profile with only lowercase letters and digits, ${KEEP_WHOLE}`,
  ].filter((problem) => problem !== false);
}

/**
 * Whether a name has a map's key that a variable cannot spell. Quarkus asks for most of its own
 * maps by names that it knows, but learns the names of loggers from the variables.
 */
function losesSpelling(name: string): boolean {
  if (name.startsWith("quarkus.") && !name.startsWith("quarkus.log.category.")) return false;
  return name.match(/"[^"]*"/g)?.some((quoted) => /[^"a-z\d.]/.test(quoted)) ?? false;
}

/** The items of earlier lists that stay in force in a profile for which `layer` has that list. */
function itemsBeside(
  layer: readonly Property[],
  earlier: readonly Property[],
  joined: readonly Property[],
): string[] {
  const kept = new Set(joined);
  const items = earlier.filter((one) => kept.has(one) && /\[\d+\]/.test(one.name));
  const byProfile = Map.groupBy(layer, ({ name }) => PROFILES.exec(name)?.[0]);
  byProfile.delete(undefined);
  return [...byProfile.values()].flatMap((own) => {
    const plain = own.map(({ name, value }) => ({ name: withoutProfile(name), value }));
    const wanted = new Set(overlay([items, plain], spelled).map(({ name }) => spelled(name)));
    return items.map(({ name }) => name).filter((name) => !wanted.has(spelled(name)));
  });
}

/** `%prod.db.url` becomes `db.url`. */
export function withoutProfile(name: string): string {
  return name.replace(PROFILES, "");
}

/** Names that share a variable are one name. Unlike Spring, this tells `maxSize` from `max-size`. */
function spelled(name: string): string {
  return name.replaceAll(/[^\w[\]]/g, "_").toUpperCase();
}
