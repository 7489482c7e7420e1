/** quordutl works on backups and on the files of a stopped member. quordctl borrows two commands. */
export { restore, statusOf35 } from "./commands/snapshot.ts";
export { globalFlags, Utl } from "./utl.ts";
