/** Decides which files of tests share a process, and in which order the processes start. */
import { LONG_FILES } from "./long-files.ts";
import { tierOf } from "./tiers.ts";

/** A file that changes its process for good, or measures it, has a line that starts like this. */
const OWN_PROCESS = /^\/\/ Needs its own process: /m;

/** A larger group is split, so that its tests use several cores. */
const FILES_PER_PROCESS_MAX = 40;
const LONG_FILES_PER_PROCESS_MAX = 3;

/**
 * Returns the files of each process. Loading and compiling the sources costs more than most files
 * do, so the tests of a whole layer share processes. So do those of test/, of tools/ and of bench/.
 * A group never mixes tiers, or long files with others. The files of one group form the same group
 * again, so a failure can be repeated.
 *
 * Integration tests start first. They often wait, and the unit tests keep the cores busy at the
 * end. `read` returns the text of a file.
 */
export function groupTests(files: readonly string[], read: (file: string) => string): string[][] {
  const groupOf = (file: string): string => {
    if (OWN_PROCESS.test(read(file))) return file;
    const folder = file.split("/", file.startsWith("src/") ? 2 : 1).join("/");
    return `${folder} ${tierOf(file, read)} ${LONG_FILES.has(file)}`;
  };
  const { integration = [], unit = [] } = Object.groupBy(files, (file) => tierOf(file, read));
  return [...Map.groupBy([...integration, ...unit], groupOf).values()].flatMap(split);
}

function split(files: readonly string[]): string[][] {
  const size = LONG_FILES.has(files[0]!) ? LONG_FILES_PER_PROCESS_MAX : FILES_PER_PROCESS_MAX;
  const count = Math.ceil(files.length / size);
  return [...Map.groupBy(files, (_, i) => i % count).values()];
}
