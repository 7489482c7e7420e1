/** What the view Keys shows of values: the pane of the chosen key, and the dialogs of a folder. */
export { CreateDialog } from "./create-dialog.tsx";
export { DeletePrefixDialog } from "./delete-dialogs.tsx";
export { ExportDialog } from "./export-dialog.tsx";
export { ImportDialog } from "./import-dialog.tsx";
export { RenamePrefixDialog } from "./rename-dialogs.tsx";
export { ValuePane } from "./value-pane.tsx";
