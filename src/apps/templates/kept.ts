/** Text that a template quotes in one place, and may write with `raw` in another. */
import { CaptureTag, type Template as Part, toValueSync, Value } from "liquidjs";
import { isQuoting } from "./quoting.ts";
import { writtenBy } from "./renderer.ts";

/** The quoting filters whose results go into a variable or into further filters. */
export function keptQuoting(parts: readonly Part[]): string[] {
  return [...new Set([...allParts(parts)].flatMap(keptBy).filter(isQuoting))];
}

function keptBy(part: Part): string[] {
  if (part instanceof CaptureTag) return [...allParts(part.templates)].flatMap(filtersOf);
  const names = filtersOf(part);
  if (writtenBy(part) === undefined) return names;
  return names.at(-1) === "raw" ? names.slice(0, -2) : [];
}

/** The names of all filters of a part, in their order. */
function filtersOf(part: Part): string[] {
  const values = [...(part.arguments?.() ?? [])].filter((value) => value instanceof Value);
  return values.flatMap(({ filters }) => filters.map(({ name }) => name));
}

/** The parts, and all parts within them. */
function* allParts(parts: readonly Part[]): Generator<Part> {
  for (const part of parts) {
    yield part;
    if (part.children !== undefined) yield* allParts(toValueSync(part.children(false, true)));
  }
}
