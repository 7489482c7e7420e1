/** A longer expression is not valid, which bounds the recursion. */
const TOKENS_MAX = 1000;

/**
 * Whether an expression of Spring, such as `prod & !(eu | us)`, holds for the active profiles.
 * Undefined if it is not valid. As in Spring, `&` and `|` do not mix without parentheses.
 */
export function matchesProfiles(text: string, active: ReadonlySet<string>): boolean | undefined {
  const tokens = text
    .split(/([!&|()])/)
    .map((token) => token.trim())
    .filter(Boolean);
  if (tokens.length > TOKENS_MAX) return undefined;
  let isValid = true;

  const operand = (): boolean => {
    const token = tokens.shift() ?? ")";
    if (token === "!") return !operand();
    if (token === "(") return operation(")");
    if (/[&|)]/.test(token)) isValid = false;
    return active.has(token);
  };

  const operation = (end: ")" | undefined): boolean => {
    const operands = [operand()];
    const operator = tokens[0] === "&" ? "&" : "|";
    while (tokens[0] === operator) {
      tokens.shift();
      operands.push(operand());
    }
    if (tokens.shift() !== end) isValid = false;
    return operator === "&" ? operands.every(Boolean) : operands.some(Boolean);
  };

  const holds = operation(undefined);
  return isValid ? holds : undefined;
}
