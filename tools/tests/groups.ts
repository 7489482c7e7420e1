/** Decides which files of tests share a process, and in which order the processes start. */
import { moduleOf } from "../tidy/modules.ts";

/** A file that changes its process for good, or measures it, has a line that starts like this. */
const OWN_PROCESS = /^\/\/ Needs its own process: /m;

/** A larger module is split, so that its tests use several cores. */
const FILES_PER_PROCESS_MAX = 12;

/**
 * Returns the files of each process. The tests of a module share processes, and so do those of
 * tools/. The groups depend on names alone, so that a failure repeats when one module is tested.
 *
 * Files that run alone start first. They take longest, and the short groups fill the cores at the
 * end. `read` returns the text of a file.
 */
export function groupTests(files: readonly string[], read: (file: string) => string): string[][] {
  const isAlone = (file: string) => file.startsWith("test/") || OWN_PROCESS.test(read(file));
  const alone = files.filter(isAlone).map((file) => [file]);
  const modules = Map.groupBy(
    files.filter((file) => !isAlone(file)),
    (file) => moduleOf(file)?.path,
  );
  return [...alone, ...[...modules.values()].flatMap(split)];
}

function split(files: readonly string[]): string[][] {
  const count = Math.ceil(files.length / FILES_PER_PROCESS_MAX);
  return [...Map.groupBy(files, (_, i) => i % count).values()];
}
