import { EchoTag, Output, type Template as Part, toValueSync, type Value } from "liquidjs";

/** The parts directly within a tag, of all its branches. */
export function childrenOf(part: Part): Part[] {
  return part.children === undefined ? [] : toValueSync(part.children(false, true));
}

/** These parts and all within them, in the order of the template's text. */
export function allParts(parts: readonly Part[]): Part[] {
  return parts.flatMap((part) => [part].concat(allParts(childrenOf(part))));
}

/** The expression that a part writes, if it is `{{ … }}` or `echo`. */
export function writtenBy(part: Part): Value | undefined {
  if (part instanceof Output) return part.value;
  return part instanceof EchoTag ? ([...part.arguments()][0] as Value | undefined) : undefined;
}
