/** Calls on the file system that servers and tools share, where Node's own fall short. */
export { type BlockSink, BlockWriter, fileSink } from "./block-writer.ts";
export { FollowedFiles } from "./followed-files.ts";
export { makeDirectories, makeDirectoriesInPool } from "./make-directories.ts";
export { type Owner, ownerOf } from "./owner.ts";
export { passwordIn } from "./password-file.ts";
export { matcherOf, type PathMatcher } from "./patterns.ts";
export { readBlocks } from "./read-blocks.ts";
export { type ReadFile, readFileInPool, readFileInTime, readFileNow } from "./read-file.ts";
export { readUpTo } from "./read-up-to.ts";
export { replacePrivateFile } from "./replace-private-file.ts";
export { isSameFile } from "./same-file.ts";
export { syncFolderOf } from "./sync-folder.ts";
