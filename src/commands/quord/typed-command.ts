import { existsSync } from "node:fs";
import { isAbsolute, relative } from "node:path";
import { system } from "../../common/system/index.ts";
import { commandPath } from "../../server/process/index.ts";

/**
 * How the user can call one of the three programs: by its relative path (on Windows, through npx)
 * if it is below the working directory, otherwise by its name.
 */
export function typedCommand(program: string): string {
  try {
    const path = relative(process.cwd(), commandPath(program));
    if (!existsSync(path) || path.startsWith("..") || isAbsolute(path)) return program;
    // Outside a project or a clone, npx would download whatever package has this name.
    if (!system.executesScripts)
      return /^(node_modules|bin)[/\\]/.test(path) ? `npx ${program}` : program;
    return path.includes("/") ? path : `./${path}`;
  } catch {
    // The working directory was deleted, which must not end a member.
    return program;
  }
}
