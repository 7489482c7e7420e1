/**
 * quordutl works on backups and on the files of a stopped member. It begins in `main.ts`; quordctl
 * reuses two of its commands, and its code for reading a backup.
 */
export { fileAdvice } from "./advice.ts";
export { restore, statusOf35 } from "./commands/snapshot.ts";
export { globalFlags, Utl } from "./utl.ts";

/** The code for backups is large, so it is loaded on use. */
export const backupReader = () => import("./backup/past-state.ts");
