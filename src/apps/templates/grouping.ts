/** Decides which templates run together, and which of them fail together. */
import { overlap } from "../../client/recipes/index.ts";
import { ALL_SERVICES } from "../language/index.ts";
import { selectionsOf, type TemplateOptions } from "./options.ts";

type Member = { readonly options: TemplateOptions };

/** Splits templates into batches: those with one `reload`, or without any and with one `group`. */
export function batchesOf<T extends Member>(all: readonly T[]): T[][] {
  const keyOf = ({ options: { reload, group, target } }: T): string =>
    JSON.stringify(reload ?? group ?? { target });
  return [...Map.groupBy(all, keyOf).values()];
}

/** Splits a batch into groups. Two templates are also in one group if a third is tied to both. */
export function groupsOf<T extends Member>(batch: readonly T[]): T[][] {
  const left = new Set(batch);
  const groups: T[][] = [];
  for (const first of left) {
    const group = new Set([first]);
    for (const member of group) {
      left.delete(member);
      for (const other of left) if (areTied(member.options, other.options)) group.add(other);
    }
    groups.push(batch.filter((member) => group.has(member)));
  }
  return groups;
}

function areTied(a: TemplateOptions, b: TemplateOptions): boolean {
  if (a.group !== undefined || b.group !== undefined) return a.group === b.group;
  return shareKeys(a, b) || shareFile(a, b) || shareOnlyServices(a, b);
}

function shareKeys(a: TemplateOptions, b: TemplateOptions): boolean {
  return selectionsOf(a).some((one) => selectionsOf(b).some((other) => overlap(one, other)));
}

function shareFile({ files = {} }: TemplateOptions, other: TemplateOptions): boolean {
  return Object.values(other.files ?? {}).some((path) => Object.values(files).includes(path));
}

/**
 * A service ties only templates without keys. Two sites often use one service, and a bad key of one
 * site must not keep a drain from the other.
 */
function shareOnlyServices(a: TemplateOptions, b: TemplateOptions): boolean {
  if (a.prefix !== undefined || b.prefix !== undefined) return false;
  return (a.services ?? []).some((name) =>
    b.services?.some((other) => name === other || [name, other].includes(ALL_SERVICES)),
  );
}
