/** The dialogs that the view Keys opens for a prefix. */
export { CreateDialog } from "./create-dialog.tsx";
export { DeletePrefixDialog } from "./delete-dialogs.tsx";
export { ExportDialog } from "./export-dialog.tsx";
export { ImportDialog } from "./import-dialog.tsx";
