import { sep } from "node:path";

/** The tools compare paths in this form, also on Windows. */
export const withSlashes = (path: string): string => path.replaceAll(sep, "/");
