/** Files of `src/` and exports of its modules' entry points that nobody uses. */
import { MODULES } from "./modules.ts";
import { at, type Source } from "./sources.ts";

/** Where the commands, the threads and the console's page begin, and what the build adds to it. */
const ENTRIES = [
  "src/commands/quord/main.ts",
  "src/commands/quordctl/main.ts",
  "src/commands/quordutl/main.ts",
  "src/server/schemas/schema-thread.ts",
  "src/apps/console/jobs/console-thread.ts",
  "src/apps/console-ui/main.tsx",
  "src/apps/console-ui/shell/buffer.ts",
  "src/apps/console-ui/shell/multi-byte.ts",
];

export function unusedFiles(sources: readonly Source[]): string[] {
  const imported = new Set([...ENTRIES, ...sources.flatMap(targetsOf)]);
  return sources
    .filter(({ path, isTest }) => !isTest && !imported.has(path) && !path.endsWith(".d.ts"))
    .map((source) => at(source, 1, "nothing imports this file"));
}

function targetsOf({ imports }: Source): string[] {
  return imports.map(({ target }) => target);
}

/** Values that a module's entry point exports, and that neither other modules nor tests use. */
export function unusedNames(sources: readonly Source[]): string[] {
  return MODULES.flatMap((module) => {
    const entryPoint = sources.find(({ path }) => path === `${module.path}/index.ts`);
    if (entryPoint === undefined) return [];
    const users = sources
      .filter((source) => source.module !== module || source.isTest)
      .filter((source) => targetsOf(source).includes(entryPoint.path))
      .map(({ text }) => text)
      .join();
    return valuesOf(entryPoint)
      .filter((name) => !new RegExp(`\\b${name}\\b`).test(users))
      .map((name) => at(entryPoint, 1, `nobody outside uses ${name}`));
  });
}

function valuesOf({ text }: Source): string[] {
  return [...text.matchAll(/^export \{([^}]*)\} from/gm)]
    .flatMap(([, names]) => names!.split(","))
    .map((name) => name.trim().replace(/^.* as /, ""))
    .filter((name) => name !== "" && !name.startsWith("type "));
}
