/** The blobs that make Node a single executable application (SEA): scripts, caches and flags. */
import { globSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { HEAP_FLAG, NO_DEBUGGER_FLAGS, SERVER_FLAGS, SNAPSHOT_FLAGS } from "../launcher.ts";
import { type Command, withMember } from "../snapshot/member.ts";
import { ownFile, run, writeTree } from "./system.ts";

/** One thing for each of the two executables. */
export interface Pair<T> {
  readonly server: T;
  readonly tools: T;
}

/** The fields of Node's SEA configuration that differ between blobs. Paths are relative. */
interface Config {
  readonly main: string;
  readonly execArgv: readonly string[];
  /** Whether Node obeys NODE_OPTIONS. Only the prelude makes that safe. */
  readonly execArgvExtension: "env" | "none";
  /** Assets in addition to the console's files, which every blob has. */
  readonly assets?: readonly string[];
  readonly useSnapshot?: boolean;
}

/** `quord dev` and `quordctl console` read these on use, by their paths in `dist/`. */
const consoleFiles = (): string[] => [
  "console.cjs",
  "console-thread.cjs",
  "multi-byte.cjs",
  ...globSync("console/**/*.*", { cwd: join(import.meta.dirname, "../../dist") }),
];

/** The server's executable has these files of `dist/` as they are. */
const PLAIN_ASSETS = ["bcrypt-thread.cjs", "schema-thread.cjs", "links-thread.cjs", "re2js.cjs"];
const ASSETS = ["quord.cjs", "quord.cache", ...PLAIN_ASSETS];
const SERVER = {
  main: "server.cjs",
  execArgv: SERVER_FLAGS,
  assets: ASSETS,
};

/** Blobs with a code cache and a snapshot. They fit only the binary that `node` runs. */
export async function compiledBlobs(node: Command): Promise<Pair<Buffer>> {
  const dir = writeScripts();
  const member: Command = [...node, ...SERVER_FLAGS, HEAP_FLAG, join(dir, SERVER.main)];
  const tools = await withMember(member, (endpoint) =>
    makeBlob(["env", `QUORD_WARM_UP=${endpoint}`, ...node], dir, {
      main: "tools.cjs",
      // For `quordctl run`, the prelude removes --disable-sigusr1, so the debugger needs these
      // flags to stay closed.
      execArgv: [...SNAPSHOT_FLAGS, ...NO_DEBUGGER_FLAGS],
      execArgvExtension: "env",
      useSnapshot: true,
    }),
  );
  if (statSync(join(dir, "quord.cache")).size === 0) throw new Error("the server wrote no cache");
  return { server: makeBlob(node, dir, { ...SERVER, execArgvExtension: "env" }), tools };
}

/** Blobs of source text alone. They fit the version of `node` on every platform. */
export function portableBlobs(node: Command): Pair<Buffer> {
  const dir = writeScripts();
  // These executables have no prelude, which would set the last flag.
  const execArgv = [...SERVER_FLAGS, HEAP_FLAG];
  return {
    server: makeBlob(node, dir, { ...SERVER, execArgv, execArgvExtension: "none" }),
    tools: makeBlob(node, dir, { main: "tools.cjs", execArgv: [], execArgvExtension: "none" }),
  };
}

function writeScripts(): string {
  const { outputFiles } = buildSync({
    entryPoints: [join(import.meta.dirname, "server-entry.ts")],
    bundle: true,
    platform: "node",
    minifyWhitespace: true,
    write: false,
  });
  const bundle = ownFile("../../dist/quord.main.cjs").toString();
  return writeTree({
    "server.cjs": outputFiles[0]!.text,
    "quord.cjs": `(function(require,__filename,__dirname){\n${bundle}\n})`,
    "quord.cache": "",
    "tools.cjs": ownFile("../../dist/snapshot/tools.cjs"),
    ...Object.fromEntries(
      [...PLAIN_ASSETS, ...consoleFiles()].map((name) => [name, ownFile(`../../dist/${name}`)]),
    ),
  });
}

function makeBlob(node: Command, dir: string, config: Config): Buffer {
  const execArgv = ["--disable-sigusr1", ...config.execArgv];
  const names = [...(config.assets ?? []), ...consoleFiles()];
  const assets = Object.fromEntries(names.map((name) => [name, name]));
  const whole = {
    ...config,
    execArgv,
    assets,
    output: "blob",
    disableExperimentalSEAWarning: true,
  };
  writeFileSync(join(dir, "sea.json"), JSON.stringify(whole));
  // V8 refuses compiled code that was made under other flags.
  run([...node, ...execArgv, "--experimental-sea-config", "sea.json"], {
    cwd: dir,
    env: { PATH: process.env["PATH"] },
  });
  return readFileSync(join(dir, "blob"));
}
