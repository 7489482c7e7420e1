import { rm, stat, symlink } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "../../common/files/index.ts";
import { FlagError } from "../../server/config/index.ts";
import { commandPath } from "../../server/process/index.ts";

const LAUNCHERS = { etcd: "quord", etcdctl: "quordctl", etcdutl: "quordutl" };

/** `quord shims DIR`: links with etcd's names to quord's commands, for scripts that call etcd. */
export async function writeShims(args: readonly string[]): Promise<void> {
  const [directory, ...rest] = args;
  if (directory === undefined || rest.length > 0)
    throw new FlagError("usage: quord shims DIR", "text");
  // Fails if a command is missing. The executable may have been renamed to `etcd`, and a link would
  // then replace it.
  for (const command of Object.values(LAUNCHERS)) await stat(commandPath(command));
  makeDirectories(directory);
  for (const [name, command] of Object.entries(LAUNCHERS)) {
    const path = join(directory, name);
    await rm(path, { force: true });
    await symlink(commandPath(command), path);
  }
}
