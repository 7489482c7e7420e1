import { type Room, roomOf, ROOMS } from "./rooms.ts";
import { at, type Import, type Source } from "./sources.ts";

/** Imports that the table of rooms does not allow. */
export function checkImports(source: Source): string[] {
  const { room } = source;
  if (source.isTest) return [];
  if (room === undefined) return [at(source, 1, "this file is in no room of the table")];
  return source.imports.flatMap((one) => {
    const problem = problemOf(source, room, one);
    return problem === undefined ? [] : [at(source, one.line, problem)];
  });
}

function problemOf(source: Source, room: Room, one: Import): string | undefined {
  const target = roomOf(one.target);
  if (target === undefined) return `imports ${one.target}, which is in no room`;
  if (target === room) return folderProblem(room, source.path, one.target);
  if (ROOMS.indexOf(target) > ROOMS.indexOf(room)) return `imports ${target.name}, which is above`;
  const isAllowed =
    room.imports.includes(target.name) || (one.isTypeOnly && room.types.includes(target.name));
  if (!isAllowed) return `${room.name} may not import ${target.name}`;
  // The console's page is compiled without Node's types, which the face of its process needs.
  const isAnswerType = room.name === "console-ui" && one.target.endsWith("-types.ts");
  if (one.target === `${target.path}/index.ts` || isAnswerType) return undefined;
  return `imports ${one.target} past its face`;
}

/** Inside one room: no import from a later subfolder. The face may import all. */
function folderProblem({ path, folders }: Room, from: string, to: string): string | undefined {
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
