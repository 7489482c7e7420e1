/** Finds the assignments whose value a variable may have at a part: its reaching definitions. */
import {
  AssignTag,
  CaptureTag,
  CaseTag,
  ForTag,
  IfTag,
  LiquidTag,
  type Template as Part,
  UnlessTag,
} from "liquidjs";
import { allParts, childrenOf } from "./parts.ts";

export type Assignment = Part & (AssignTag | CaptureTag);

/** For each part of a template, the assignments that may be in force when it runs. */
export function reachingAssignments(parts: readonly Part[]): Map<Part, readonly Assignment[]> {
  const reaching = new Map<Part, readonly Assignment[]>();
  const visit = (block: readonly Part[], before: readonly Assignment[]): void => {
    let known = before;
    for (const part of block.flatMap((it) => (it instanceof LiquidTag ? it.templates : [it]))) {
      reaching.set(part, known);
      const inner = allParts(childrenOf(part)).filter(isAssignment);
      const after = inner.length === 0 ? known : [...new Set([...known, ...inner])];
      if (part instanceof ForTag) {
        visit(part.templates, without(after, part.variable));
        visit(part.elseTemplates, known);
      } else {
        // Several branches of a `case` may run.
        for (const each of blocksOf(part)) visit(each, part instanceof CaseTag ? after : known);
      }
      known = isAssignment(part) ? [...without(after, variableOf(part)), part] : after;
    }
  };
  visit(parts, []);
  return reaching;
}

export function variableOf(assignment: Assignment): string {
  const [name] = assignment.localScope();
  return name!.content;
}

function isAssignment(part: Part): part is Assignment {
  return part instanceof AssignTag || part instanceof CaptureTag;
}

function without(assignments: readonly Assignment[], variable: string): Assignment[] {
  return assignments.filter((it) => variableOf(it) !== variable);
}

function blocksOf(part: Part): Part[][] {
  const hasBranches = part instanceof IfTag || part instanceof UnlessTag || part instanceof CaseTag;
  if (!hasBranches) return [childrenOf(part)];
  return [...part.branches.map((branch) => branch.templates), part.elseTemplates ?? []];
}
