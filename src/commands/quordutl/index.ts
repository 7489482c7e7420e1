/**
 * quordutl works on backups and on the files of a stopped member. It begins in `main.ts`; quordctl
 * borrows two of its commands.
 */
export { restore, statusOf35 } from "./commands/snapshot.ts";
export { globalFlags, Utl } from "./utl.ts";
