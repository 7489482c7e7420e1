import { RenderError, type Template as Part } from "liquidjs";

/** An expression of a template that writes into the file. */
export interface Source {
  readonly part: Part;
  /** The filter that has quoted the value, or else the last one; "" if there is none. */
  readonly filter: string;
}

/**
 * In place of a filter: a value of `escape` lies somewhere in the text that begins here. The
 * value has no quotes by which it could be found after another filter.
 */
export const ADRIFT = "adrift";

/** A value: the characters `[start, end)` of a text. */
export interface Span {
  readonly start: number;
  readonly end: number;
  readonly filter: string;
}

/** A value in a file or a `capture`. */
export type Written = Span & Source;

/** An error that has the value's place in the template. */
export function refusal({ part }: Source, cause: string): Error {
  return new RenderError(new Error(cause), part);
}
