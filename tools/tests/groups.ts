/** Decides which files of tests share a process, and in which order the processes start. */
import { dirname } from "node:path";
import { moduleOf } from "../tidy/modules.ts";
import { tierOf } from "./tiers.ts";

/** A file that changes its process for good, or measures it, has a line that starts like this. */
const OWN_PROCESS = /^\/\/ Needs its own process: /m;

/** A larger module is split, so that its tests use several cores. */
const FILES_PER_PROCESS_MAX = 12;
/** The files under test/ take much longer than those of a module. */
const LONG_FILES_PER_PROCESS_MAX = 3;

/**
 * Returns the files of each process. The tests of a module share processes, and so do those of
 * tools/, and those of a folder under test/. The groups depend on names alone, so that a failure
 * repeats when one module is tested. A group never mixes tiers.
 *
 * The groups under test/ start first. They take longest, and the short groups fill the cores at the
 * end. `read` returns the text of a file.
 */
export function groupTests(files: readonly string[], read: (file: string) => string): string[][] {
  const groupOf = (file: string): string => {
    if (OWN_PROCESS.test(read(file))) return file;
    return `${tierOf(file, read)} ${isLong(file) ? dirname(file) : moduleOf(file)?.path}`;
  };
  const longFirst = [...files.filter(isLong), ...files.filter((file) => !isLong(file))];
  return [...Map.groupBy(longFirst, groupOf).values()].flatMap(split);
}

const isLong = (file: string): boolean => file.startsWith("test/");

function split(files: readonly string[]): string[][] {
  const size = files.some(isLong) ? LONG_FILES_PER_PROCESS_MAX : FILES_PER_PROCESS_MAX;
  const count = Math.ceil(files.length / size);
  return [...Map.groupBy(files, (_, i) => i % count).values()];
}
