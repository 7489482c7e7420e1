/**
 * Puts a member's data aside, and deletes none of it. `member` becomes `member.LABEL` in one step.
 *
 * A directory of `--wal-dir` may be a mount point, so its files move one by one into its subfolder
 * `wal.LABEL`. That folder is created first, as `wal.LABEL.unfinished`. A start that finds such a
 * folder completes the move, so that no member ever runs on a part of its files.
 */
import { join, sep } from "node:path";
import { type DataDir, type FileIo, renameFile, syncDirectory } from "../../storage/disk/index.ts";

const UNFINISHED = /^wal\.(.+)\.unfinished$/;
/** The files of a member in the log's directory. Other files there may be the operator's. */
export const LOG_FILE =
  /\.wal(\.broken)?$|^(\d\.tmp|member-claim|peer-features|directory-ids(\.crc)?|damaged)$/;

export const isLogSeparate = ({ path, wal }: DataDir): boolean =>
  !(wal + sep).startsWith(join(path, "member") + sep);

/** Resolves to the new path of `member`. A label that is in use gets `-2`, `-3` and so on. */
export async function putAside(io: FileIo, dir: DataDir, wanted: string): Promise<string> {
  const taken = new Set([...(await io.readdir(dir.path)), ...(await io.readdir(dir.wal))]);
  let label = wanted;
  for (let count = 2; taken.has(`member.${label}`) || taken.has(`wal.${label}`); count++)
    label = `${wanted}-${count}`;
  if (isLogSeparate(dir)) {
    await io.mkdir(join(dir.wal, `wal.${label}.unfinished`), 0o700);
    await finishPuttingAside(io, dir);
  } else await renameMember(io, dir, label);
  return join(dir.path, `member.${label}`);
}

/** Completes a move that has begun, if there is one, and resolves to the new path of `member`. */
export async function finishPuttingAside(io: FileIo, dir: DataDir): Promise<string | undefined> {
  const files = await io.readdir(dir.wal);
  const folder = files.find((file) => UNFINISHED.test(file));
  if (folder === undefined) return undefined;
  const label = UNFINISHED.exec(folder)![1]!;
  await syncDirectory(io, dir.wal);
  const isRenamed = (await io.readdir(dir.path)).includes(`member.${label}`);
  await (isRenamed ? syncDirectory(io, dir.path) : renameMember(io, dir, label));
  for (const file of files.filter((one) => LOG_FILE.test(one)))
    await io.rename(join(dir.wal, file), join(dir.wal, folder, file));
  await syncDirectory(io, join(dir.wal, folder));
  await syncDirectory(io, dir.wal);
  await renameFile(io, { directory: dir.wal, from: folder, to: `wal.${label}` });
  return join(dir.path, `member.${label}`);
}

const renameMember = (io: FileIo, { path }: DataDir, label: string): Promise<void> =>
  renameFile(io, { directory: path, from: "member", to: `member.${label}` });
