/**
 * Generates the scripts that Node is started with. They load the bundles, and their syntax is valid
 * in every version of Node.
 */

interface Loaded {
  readonly name: string;
  /** Code that runs before the bundle is loaded. */
  readonly start: string;
}

/** Refuses a Node that is too old for the bundle. */
const head = ({ name, start }: Loaded) => `"use strict";
const [major, minor] = process.versions.node.split(".").map(Number);
if (major < 22 || (major === 22 && minor < 18)) {
  process.stderr.write(
    "${name} needs Node.js 22.18 or newer, this is " + process.versions.node + "\\n",
  );
  process.exit(1);
}
${start}
// The bundle runs its command when it is the file that Node was started with.
const file = (process.argv[1] = __dirname + "/${name}.main.cjs");
`;

/**
 * For a server: Node keeps compiled code in a cache beside the bundle, in a folder for each user.
 * Only the bundle's owner gets one, since the owner's next build could not delete that of root.
 */
export const serverLoader = (loaded: Loaded): string => `${head(loaded)}
if (require("node:fs").statSync(__dirname).uid === process.getuid())
  require("node:module").enableCompileCache(__dirname + "/cache");
require(file);
`;

/**
 * For a tool, which runs for a moment only: the first run compiles the whole bundle and keeps the
 * result, so that later runs compile nothing. The name of the cache holds a digest of the bundle,
 * because V8 accepts the cache of another bundle if both have the same length.
 */
export const toolLoader = ({
  digest,
  ...loaded
}: Loaded & { readonly digest: string }) => `${head(loaded)}
const { closeSync, mkdirSync, openSync, readFileSync, renameSync, writeSync } = require("node:fs");
const { Script } = require("node:vm");
const source =
  "(function(exports,require,module,__filename,__dirname){\\n" + readFileSync(file, "utf8") + "\\n})";
// The first line only opens a function. Without it, positions fit the source map.
const origin = { filename: file, lineOffset: -1 };
const cache = [__dirname + "/cache/${loaded.name}", "${digest}", process.version, process.arch].join("-");

function compile() {
  try {
    return new Script(source, { ...origin, cachedData: readFileSync(cache) });
  } catch {
    return compileWhole();
  }
}

/** Where no cache can be written, each run compiles only the functions that it calls. */
function compileWhole() {
  const part = cache + "." + process.pid;
  let fd;
  try {
    mkdirSync(__dirname + "/cache", { recursive: true });
    fd = openSync(part, "wx");
  } catch {
    return new Script(source, origin);
  }
  const { setFlagsFromString } = require("node:v8");
  setFlagsFromString("--no-lazy");
  const script = new Script(source, origin);
  setFlagsFromString("--lazy");
  const data = script.createCachedData();
  if (writeSync(fd, data) === data.length) renameSync(part, cache);
  closeSync(fd);
  return script;
}

compile().runInThisContext()(exports, require, module, file, __dirname);
`;
