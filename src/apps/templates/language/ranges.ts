/**
 * Liquid takes `(1..keys.n)` for empty if the key is `30s`, and from 2^53 it counts until memory is
 * full. So the parser passes both ends of every range through the filter `to_integer`.
 */
import { Expression, type Token, Tokenizer, TypeGuards } from "liquidjs";

/** Changes Liquid's parser for the whole process, since no option reaches a range. */
export function checkRanges(): void {
  const { readGroupOrRange } = Tokenizer.prototype;
  Tokenizer.prototype.readGroupOrRange = function (this: Tokenizer) {
    const token = readGroupOrRange.call(this);
    if (!TypeGuards.isRangeToken(token)) return token;
    return Object.assign(token, { lhs: asInteger(token.lhs), rhs: asInteger(token.rhs) });
  };
}

/** The token for `(VALUE | to_integer)`. */
export function asInteger(value: Token): Token {
  const group = new Tokenizer("0 | to_integer").readFilteredValue();
  return Object.assign(group, { initial: new Expression([value]) });
}
