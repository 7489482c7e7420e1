/** The commands of docs/guides/moving.md, as they are written there. */
import { guideCommands } from "../../lib/manual/commands.ts";

const commands = guideCommands("docs/guides/moving.md");

export const PREPARE = commands("Prepare", ["backup", "preflight"]);
export const IN_PLACE = commands("In place", ["quord", "wait", "etcd"]);
export const BY_NEW_MEMBERS = commands("By new members", [
  "add",
  "quord",
  "promote",
  "remove",
  "etcd",
]);
export const FINISH = commands("Finish", ["quord"]);
