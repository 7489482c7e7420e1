/**
 * The differences between Linux, macOS and Windows. No other module asks which system it runs on.
 * `traits.ts` lists what a system can do, and the other files stand in for what Windows lacks.
 */
export { cannotSyncDirectory, flagsToSync, retryWhileInUse } from "./files.ts";
export { detachPipeLock, releasePipeLock, takePipeLock } from "./pipe-lock.ts";
export { system } from "./traits.ts";
