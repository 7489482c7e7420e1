/** Calls on the file system that servers and tools share, where Node's own have a fault. */
export { makeDirectories } from "./make-directories.ts";
export { replacePrivateFile } from "./replace-private-file.ts";
