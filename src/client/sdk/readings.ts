/**
 * Checks values that have two readings (interpretations), such as number and text. People write
 * `1.10` for a version and `123456` for a password, and only the schema knows that these are not
 * numbers. A Standard Schema cannot be inspected. So the schema first gets the first reading of
 * each value, and is then run again with the second reading of the values that it has refused.
 */
import type { Issue, Schema } from "./api/schema.ts";

/**
 * A schema may stop at its first issue, so each refused value may need another check. After this
 * many checks the value counts as invalid.
 */
const CHECKS_MAX = 100;
/** The kinds of issues that come from a function of the program. */
const OWN_RULES = new Set<unknown>(["custom", "check", "partial_check", "raw_check"]);

/** A value with two readings, within a tree of plain objects and arrays. */
export class Ambiguous {
  readonly first: unknown;
  readonly second: unknown;

  constructor(first: unknown, second: unknown) {
    this.first = first;
    this.second = second;
  }
}

/** A text that becomes a number only if the schema refuses the text. */
export class PreferredText extends Ambiguous {}

type Verdict = Awaited<ReturnType<Schema["~standard"]["validate"]>>;
/** The values that get their second reading, each with the issue of its first. */
type Refused = ReadonlyMap<Ambiguous, Issue>;

/** What libraries add to the standard's issue. */
interface DetailedIssue extends Issue {
  /** The kind of the issue: Zod has `code`, Valibot `type`. */
  readonly code?: unknown;
  readonly type?: unknown;
  readonly expected?: unknown;
  /** Zod: the values of a literal or an enum. */
  readonly values?: unknown;
  /** Zod: the issues of each branch of a union. */
  readonly errors?: readonly (readonly Issue[])[];
  /** Valibot: the issues of all branches. */
  readonly issues?: readonly Issue[];
}

/** Checks a tree that may hold `Ambiguous` values. Rejects if the schema throws. */
export async function checkReadings(tree: unknown, schema: Schema): Promise<Verdict> {
  const verdict = await checkWithFallbacks(tree, schema);
  if (verdict.issues) return verdict;
  const swapped = swapDoubtful(tree, verdict.value);
  if (swapped === tree) return verdict;
  await new Promise(setImmediate);
  const better = await checkWithFallbacks(swapped, schema).catch(() => verdict);
  return better.issues ? verdict : better;
}

/**
 * A schema that accepts both readings reports no issue, so only its output shows that the wrong one
 * was chosen: the text "1.1" for `1.10`, or a text for a long number that would print the same.
 * Returns a tree in which such values have their readings swapped, or `node` itself if it has no
 * such value.
 */
function swapDoubtful(node: unknown, output: unknown): unknown {
  if (node instanceof PreferredText) return node;
  if (node instanceof Ambiguous) {
    const { first, second } = node;
    if (!isObject(first)) return isDoubtful(node, output) ? new Ambiguous(second, first) : node;
    const swapped = swapDoubtful(first, output);
    return swapped === first ? node : new Ambiguous(swapped, second);
  }
  if (!isObject(node) || !isObject(output)) return node;
  const pairs = Object.keys(node).map(
    (name) => [name, swapDoubtful(node[name], output[name])] as const,
  );
  if (pairs.every(([name, child]) => child === node[name])) return node;
  return Array.isArray(node) ? pairs.map(([, child]) => child) : Object.fromEntries(pairs);
}

function isDoubtful({ first, second }: Ambiguous, output: unknown): boolean {
  if (output !== String(first)) return false;
  return typeof second === "string" ? output !== second.trim() : output === String(second);
}

async function checkWithFallbacks(tree: unknown, schema: Schema): Promise<Verdict> {
  const refused = new Map<Ambiguous, Issue>();
  for (let checks = 1; ; checks++) {
    const verdict = await schema["~standard"].validate(resolve(tree, refused));
    if (!verdict.issues) return verdict;
    const issues = Array.from(verdict.issues);
    const { size } = refused;
    for (const issue of issues) {
      for (const value of blamedBy(issue, tree)) if (!refused.has(value)) refused.set(value, issue);
    }
    if (refused.size === 0) return verdict;
    if (refused.size === size || checks === CHECKS_MAX)
      return { issues: [...new Set(issues.map((issue) => clearest(issue, tree, refused)))] };
    await new Promise(setImmediate);
  }
}

/** The keys of an issue's path. */
export function pathOf({ path = [] }: Issue): PropertyKey[] {
  return Array.from(path, (step) => (typeof step === "object" ? step.key : step));
}

/** A copy with one reading of each value, which the schema is free to change. */
function resolve(node: unknown, refused: Refused): unknown {
  if (node instanceof Ambiguous)
    return refused.has(node) ? node.second : resolve(node.first, refused);
  if (!isObject(node)) return node;
  if (Array.isArray(node)) return node.map((item) => resolve(item, refused));
  return Object.fromEntries(Object.keys(node).map((name) => [name, resolve(node[name], refused)]));
}

/** The values whose second reading may resolve an issue. */
function blamedBy(issue: DetailedIssue, tree: unknown): Ambiguous[] {
  const node = nodeAt(issue, tree);
  if (node instanceof Ambiguous) {
    if (Array.isArray(issue.values) && !issue.values.includes(node.second)) return [];
    // An object, or a value that broke one of the program's own rules, might pass the checks
    // unnoticed as text. So it is retried as text only if the issue asks for text.
    const isRisky = isObject(node.first) || OWN_RULES.has(issue.code ?? issue.type);
    if (!isRisky || wantsText(issue)) return [node];
  }
  for (const branch of Array.isArray(issue.errors) ? issue.errors.filter(Array.isArray) : []) {
    const blamed = branch.map((each) => blamedBy(each, node));
    if (blamed.every(({ length }) => length > 0)) return blamed.flat();
  }
  return issue.issues?.filter(wantsText).flatMap((each) => blamedBy(each, node)) ?? [];
}

/**
 * Chooses the issue to report for a value whose two readings were both refused. "Too big" or "too
 * short" says more than "wrong type", so the first reading's issue is reported unless it only asks
 * for text.
 */
function clearest(issue: Issue, tree: unknown, refused: Refused): Issue {
  const first = refused.get(nodeAt(issue, tree) as Ambiguous);
  return first === undefined || wantsText(first) ? issue : first;
}

function nodeAt(issue: Issue, tree: unknown): unknown {
  return pathOf(issue).reduce((node: unknown, key) => {
    const parent = node instanceof Ambiguous ? node.first : node;
    return isObject(parent) && Object.hasOwn(parent, key) ? parent[key] : undefined;
  }, tree);
}

/** Whether an issue asks for text. Valibot writes expected literals as `"a"` or `("a" | "b")`. */
function wantsText({ expected, message }: DetailedIssue): boolean {
  if (typeof expected === "string" && /^\(?"/.test(expected)) return true;
  return /\bstring\b/i.test(typeof expected === "string" ? expected : message);
}

function isObject(value: unknown): value is Record<PropertyKey, unknown> {
  return typeof value === "object" && value !== null;
}
