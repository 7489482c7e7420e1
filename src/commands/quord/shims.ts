import { rm, stat, symlink } from "node:fs/promises";
import { join } from "node:path";
import { Descriptor } from "../../common/command-line/index.ts";
import { makeDirectories } from "../../common/files/index.ts";
import { system } from "../../common/system/index.ts";
import { FlagError } from "../../server/config/index.ts";
import { commandPath } from "../../server/process/index.ts";

const LAUNCHERS = { etcd: "quord", etcdctl: "quordctl", etcdutl: "quordutl" };

const USAGE = "usage: quord shims DIR";
const HELP = `${USAGE}

Makes the links etcd, etcdctl and etcdutl in DIR, and replaces files of these names.
Under them, quord's programs print what etcd's do, also at a terminal.
`;

/**
 * `quord shims DIR` makes the symbolic links `etcd`, `etcdctl` and `etcdutl` in DIR, which point to
 * quord's commands. It replaces files of these names.
 */
export async function writeShims(args: readonly string[]): Promise<void> {
  if (args.includes("--help") || args.includes("-h")) return new Descriptor(1).write(HELP);
  const [directory, ...rest] = args;
  if (directory === undefined || rest.length > 0) throw new FlagError(USAGE, "text");
  if (!system.executesScripts)
    throw new FlagError("quord shims: Windows cannot start a script through a link", "text");
  // All three commands must exist before any file is replaced. A user may have renamed the
  // executable to `etcd`, and the link would then overwrite it.
  for (const command of Object.values(LAUNCHERS)) await stat(commandPath(command));
  makeDirectories(directory);
  for (const [name, command] of Object.entries(LAUNCHERS)) {
    const path = join(directory, name);
    await rm(path, { force: true });
    await symlink(commandPath(command), path);
  }
}
