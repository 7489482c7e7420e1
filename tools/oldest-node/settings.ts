/** What makes a bundle run on every Node.js that `engines` in package.json accepts. */
import { join } from "node:path";

const [STAND_INS, RAW_JSON] = [
  join(import.meta.dirname, "stand-ins.ts"),
  join(import.meta.dirname, "raw-json.ts"),
];

/** The options of esbuild for `quord/client`. */
export const FOR_CLIENT = { target: "node20.16", inject: [STAND_INS] };

/** The options of esbuild for the programs and the test server. */
export const FOR_PROGRAMS = { ...FOR_CLIENT, inject: [STAND_INS, RAW_JSON] };

/**
 * An expression that is true on a Node.js that is too old. It asks for a function that came with
 * the accepted versions, because the versions that Bun and Deno report say little.
 */
export const IS_TOO_OLD = "!process.getBuiltinModule";

/** An expression for the message with which a program or a library refuses such a Node.js. */
export const tooOldText = (name: string): string =>
  `"${name} needs Node.js 20.16+ or 22.3+, this is " + process.versions.node`;
