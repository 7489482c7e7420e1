/** Mistakes that Liquid's parser accepts, but that can be found without asking the cluster. */
import { ForTag, type StaticAnalysis, type Template as Part } from "liquidjs";
import { nameProblem } from "../../client/directory/index.ts";
import { instanceProblem } from "./liquid/fields.ts";
import { liquid } from "./liquid/liquid.ts";
import { allParts } from "./liquid/parts.ts";
import type { Texts } from "./variables.ts";

/** Among the services of a template, this stands for all that have enough instances. */
export const ALL_SERVICES = "*";
const ROOTS = "a template is Liquid, with keys, services, env, files and vars";

export interface Mistake {
  /** The line and the column, both from 1. */
  readonly place: readonly number[];
  readonly cause: string;
}

/** The options that decide which variables a template can use. */
export interface Given {
  readonly prefix?: string | readonly string[] | Texts | undefined;
  readonly services?: readonly string[] | undefined;
  readonly env?: readonly string[] | undefined;
  readonly files?: Texts | undefined;
  readonly vars?: Texts | undefined;
}

export function* mistakesOf(text: string, uses: StaticAnalysis, given: Given): Generator<Mistake> {
  // A reload of the agent may read the template just after an editor has truncated it.
  if (text.trim() === "") yield { place: [1, 1], cause: "the template is empty" };
  const lines = text.split("\n");
  const { globals, locals } = uses;
  for (const { segments, location } of Object.values(globals).flat()) {
    const [[root, name], place] = [segments, [location.row, location.col]];
    // Liquid's analysis does not see the variables in `(a | first).b`.
    const isGroup = lines[location.row - 1]![location.col - 1] === "(";
    if (isGroup) yield { place, cause: "assign the result to a variable, and take a part of that" };
    const isLocal = Object.hasOwn(locals, String(root)) && root !== "keys" && root !== "services";
    if (isLocal || root === "continue") continue;
    const cause = problemOf(String(root), typeof name === "string" ? name : undefined, given);
    if (cause !== undefined) yield { place, cause };
  }
}

/**
 * Fields that no instance has, in loops directly over a service. A rendering finds those of all
 * other instances, but only in the branches that it takes.
 */
export function* unknownFieldsIn(parts: readonly Part[]): Generator<Mistake> {
  for (const loop of allParts(parts).filter((part) => part instanceof ForTag)) {
    const isOfInstances = /^services(?:\.[\w-]+|\[[^\]]+\])$/.test(loop.collection.getText());
    if (!isOfInstances || loop.token.args.includes("|")) continue;
    const uses = Object.values(liquid.analyzeSync(loop.templates).globals).flat();
    for (const {
      segments: [root, field],
      location,
    } of uses) {
      const problem = root === loop.variable && typeof field === "string" && instanceProblem(field);
      const place = [location.row, location.col];
      if (problem) yield { place, cause: `undefined variable: ${root}.${field}; ${problem}` };
    }
  }
}

/**
 * Why `root.name` cannot exist with these options; undefined if it can. This is checked before any
 * rendering, because in a condition or before `default`, a typo would just count as missing.
 */
function problemOf(root: string, name: string | undefined, given: Given): string | undefined {
  const { prefix, services = [ALL_SERVICES], env, files, vars } = given;
  if (root === "keys") {
    if (prefix === undefined) return "a template without a prefix has no keys";
    if (typeof prefix === "string" || Array.isArray(prefix) || /\//.test(name ?? "/")) return;
    return Object.hasOwn(prefix, name!) ? undefined : `no prefix has the name ${name}`;
  }
  if (root === "services" && services.includes(ALL_SERVICES)) return name && nameProblem(name);
  const [secrets, texts] = [files, vars].map((map) => map && Object.keys(map));
  const all = { services, env, files: secrets, vars: texts };
  if (!Object.hasOwn(all, root)) return `undefined variable: ${root}; ${ROOTS}`;
  const names = all[root as keyof typeof all];
  if (name === undefined ? names !== undefined : names?.includes(name)) return undefined;
  return `${name ?? root} is not among the ${root} of this template: add it in the agent's file`;
}
