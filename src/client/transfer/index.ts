/**
 * Moves the keys of a prefix out of a cluster and into it, for quordctl and the console.
 * `listing.ts` reads them at one revision; `import-plan.ts` finds what a file would change, and
 * makes those changes in one transaction. The room `key-files` has the formats.
 */
export { ChangeFile } from "./change-file.ts";
export {
  commitImport,
  countsOf,
  haveSameChanges,
  type Plan,
  pairsBelow,
  planImport,
} from "./import-plan.ts";
export { entriesOf, list } from "./listing.ts";
