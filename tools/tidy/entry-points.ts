import { at, type Source } from "./sources.ts";

/** Reports an entry point that does not introduce its module. */
export function checkEntryPoint(source: Source): string[] {
  const isEntryPoint = source.path === `${source.module?.path}/index.ts`;
  if (!isEntryPoint || source.text.startsWith("/**")) return [];
  return [at(source, 1, "the entry point does not say what its module is for")];
}
