import { system } from "../system/index.ts";

/**
 * The build replaces this identifier with the commit. It is undefined when the sources run
 * unbundled.
 */
declare const BUILT_FROM_COMMIT: string | undefined;

/** quord's own version; `package.json` says the same (there is a test for it). */
export const QUORD_VERSION = "2.0.0";

/** The commit that this build was made from, in the form that `tools/commit.ts` describes. */
export const QUORD_COMMIT: string =
  typeof BUILT_FROM_COMMIT === "string" ? BUILT_FROM_COMMIT : "unknown";

/** The lines of `--version` that tell one build of quord from another. */
export function buildText(): string {
  return (
    `Git SHA: ${QUORD_COMMIT}\nquord Version: ${QUORD_VERSION}\n` +
    `Node.js Version: ${process.versions.node}\nOS/Arch: ${system.name}/${process.arch}\n`
  );
}
