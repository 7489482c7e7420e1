import { type Module, moduleOf, MODULES } from "./modules.ts";
import { at, type Import, type Source } from "./sources.ts";

/** Imports that the table of modules does not allow. */
export function checkImports(source: Source): string[] {
  const { module } = source;
  if (source.isTest) return [];
  if (module === undefined) return [at(source, 1, "this file is in no module of the table")];
  return source.imports.flatMap((one) => {
    const problem = problemOf(source, module, one);
    return problem === undefined ? [] : [at(source, one.line, problem)];
  });
}

function problemOf(source: Source, module: Module, one: Import): string | undefined {
  const target = moduleOf(one.target);
  if (target === undefined) return `imports ${one.target}, which is in no module`;
  if (target === module) return folderProblem(module, source.path, one.target);
  if (MODULES.indexOf(target) > MODULES.indexOf(module))
    return `imports ${target.name}, which is above`;
  const isAllowed =
    module.imports.includes(target.name) || (one.isTypeOnly && module.types.includes(target.name));
  if (!isAllowed) return `${module.name} may not import ${target.name}`;
  // The console's page may import files of types directly. It is compiled without Node's types,
  // which the entry point of the module `console` needs.
  const isAnswerType = module.name === "console-ui" && one.target.endsWith("-types.ts");
  if (one.target === `${target.path}/index.ts` || isAnswerType) return undefined;
  return `imports ${one.target} past its entry point`;
}

/** Inside one module: no import from a later subfolder. The entry point may import all. */
function folderProblem({ path, folders }: Module, from: string, to: string): string | undefined {
  const [source, target] = [from, to].map((file) => file.slice(path.length + 1));
  const rank = folders.indexOf(folderOf(source!));
  if (source === "index.ts" || rank === -1 || folders.indexOf(folderOf(target!)) <= rank) {
    return undefined;
  }
  return `${folders[rank]} may not import ${target}, which comes after it`;
}

function folderOf(path: string): string {
  return path.includes("/") ? path.split("/")[0]! : ".";
}
