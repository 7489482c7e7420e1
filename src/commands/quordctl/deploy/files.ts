/** Gets the wanted values of `deploy`: from a file, from a folder, or from an earlier revision. */
import { stat } from "node:fs/promises";
import { quoteText } from "../../../common/base/index.ts";
import { EXIT } from "../../../common/command-line/index.ts";
import type { Point } from "../../../common/points/index.ts";
import { type Client, kv } from "../../../client/core/index.ts";
import { resolveTarget } from "../../../client/history/index.ts";
import { rangeOfSelection } from "../../../client/recipes/index.ts";
import { pairsByKey, selectionOf } from "../../../client/rollouts/index.ts";
import type { Ctl } from "../ctl.ts";
import { historyOf, reasonOf, revisionOf } from "../points.ts";
import { readDeployFile } from "./file.ts";
import { type Folder, readFolder } from "./folder/read.ts";
import { commandLine, fail } from "./messages.ts";
import type { Task } from "./task.ts";

/** The wanted keys. Only a folder on the disk leaves something out. */
export type Wanted = Folder;

function wantedOf(files: Wanted["files"]): Wanted {
  return { files, leftOut: [], keeps: () => false };
}

/** `path` is the task's file or folder. Throws `Exit`. */
export async function readFiles(ctl: Ctl, task: Task, path: string): Promise<Wanted> {
  const { name } = task;
  if (!name.endsWith("/"))
    return wantedOf(new Map([[name, await readDeployFile(ctl, name, path)]]));
  const found = await stat(path).catch(() => undefined);
  if (found?.isFile() !== true) return readFolder(ctl, task, path);
  const advice = [
    `${quoteText(name)} ends in a slash, so it needs a folder, but ${quoteText(path)} is a file`,
    "Name the file's key, or its folder:",
    commandLine(ctl, "deploy", [`${name}KEY`, path]),
  ] as const;
  return fail(ctl, advice, EXIT.invalidInput);
}

/**
 * The keys as they were at a point. A key that has a lease, or had one then, belongs to a running
 * program, and stays as it is now. Throws `Exit`.
 */
export async function earlierFiles(
  ctl: Ctl,
  client: Client,
  name: string,
  point: Point,
): Promise<Wanted> {
  const [source, range] = [historyOf(ctl, client), rangeOfSelection(selectionOf(name))];
  const revision = await revisionOf(ctl, client, point, range, resolveTarget);
  const pairsAt = (at: number): ReturnType<typeof pairsByKey> =>
    pairsByKey((request) => source.call(kv.range, request), selectionOf(name), at).catch(
      (error: unknown) => fail(ctl, [`cannot read revision ${revision}: ${reasonOf(error)}`]),
    );
  const earlier = await pairsAt(revision);
  const present = await pairsAt(0);
  const files = new Map<string, Uint8Array>();
  for (const [key, then] of earlier) {
    const now = present.get(key);
    const wanted = then.lease || now?.lease ? now : then;
    // A key with a lease needs no file, since it is never pruned.
    if (wanted?.lease === 0n) files.set(key, wanted.value);
  }
  if (files.size > 0 && revision > 0) return wantedOf(files);
  const why =
    earlier.size > 0 && revision > 0
      ? "belongs to a lease"
      : `did not exist at revision ${revision}`;
  const prefix = name.endsWith("/") ? ["--prefix"] : [];
  return fail(ctl, [
    `${quoteText(name)} ${why}, so there is nothing to deploy`,
    "The prefix of a folder ends in a slash. To see the earlier states:",
    commandLine(ctl, "history", [name], ...prefix),
  ]);
}
