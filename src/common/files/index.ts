/** Calls on the file system that servers and tools share, where Node's own fall short. */
export { FollowedFiles, type ReadFile } from "./followed-files.ts";
export { makeDirectories } from "./make-directories.ts";
export { replacePrivateFile } from "./replace-private-file.ts";
export { isSameFile } from "./same-file.ts";
