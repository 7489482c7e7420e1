/**
 * Builds what users run: one bundled file per command in dist/. Node runs the TypeScript sources as
 * they are, but the programs of bin/ run the last build. Tests and suites build when needed.
 */
import { isAscii } from "node:buffer";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build, type BuildOptions, type Metafile, type Plugin } from "esbuild";
import { BUILT_FROM_COMMIT, BUNDLE, lazyIgnore } from "./bundle-options.ts";
import { BUNDLED_FILE, bundledPackages } from "./bundled.ts";
import { callers } from "./callers.ts";
import { buildConsolePage } from "./console/build.ts";
import { digestOfSources, giveBuildToOwner, recordBuild } from "./last-build.ts";
import { SNAPSHOT_FLAGS } from "./launcher.ts";
import { buildLibraries } from "./library/build.ts";
import { serverLoader, toolLoader } from "./loaders.ts";
import { TARGET } from "./node-version.ts";
import { writePackageCommands } from "./package-commands.ts";
import { withMember } from "./snapshot/member.ts";

const COMMANDS = {
  quord: "src/commands/quord/main.ts",
  quordctl: "src/commands/quordctl/main.ts",
  quordutl: "src/commands/quordutl/main.ts",
  "whole-tools": "tools/whole-tools.ts",
};

const root = fileURLToPath(new URL("..", import.meta.url));

/**
 * V8 keeps the text of a bundle in memory, with two bytes for each character if one of them needs
 * that. esbuild escapes such characters in strings, but liquidjs has some in regular expressions.
 */
const asciiLiquid: Plugin = {
  name: "ascii-liquid",
  setup({ onLoad }) {
    const escape = (unit: string) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
    onLoad({ filter: /node_modules[\\/]liquidjs[\\/]/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replace(/[\u0080-\uffff]/g, escape),
    }));
  },
};

/**
 * The code for backups is half of quordutl, and a run without the start-up snapshot loads its whole
 * bundle. So that code, and that of `verify`, is only in a bundle that both share. It is loaded
 * if any argument is a prefix of a command below, because commands may be abbreviated.
 */
const BACKUP_COMMANDS: Record<string, readonly string[]> = {
  quordctl: ["rollback"],
  quordutl: ["backup", "verify"],
};
const toBackup = (tool: string): string => `
if (process.argv.slice(2).some((word) => word &&
    ${JSON.stringify(BACKUP_COMMANDS[tool])}.some((command) => command.startsWith(word))))
  return require("./whole-tools.cjs").${tool}();`;
const withoutBackup: Plugin = {
  name: "without-backup",
  setup({ onLoad }) {
    const filter =
      /quord(ctl|utl)[\\/](commands[\\/](backup|rollback|verify)|backup[\\/]past-state)\.ts$/;
    const contents = 'require("node:assert").fail("not in this bundle");';
    onLoad({ filter }, () => ({ contents }));
  },
};

/** Leaves an import out of a bundle. It is read from `file` of dist/, or from a release's asset. */
function loadedFrom(file: string, filter: RegExp): Plugin {
  const contents = `
const { getAsset, isSea } = require("node:sea");
if (!isSea()) module.exports = require("./${file}");
else require("node:vm").compileFunction(getAsset("${file}", "utf8"), ["module"])(module);`;
  return {
    name: `loaded-from-${file}`,
    setup({ onLoad, onResolve }) {
      onResolve({ filter, namespace: "file" }, ({ path }) => ({ path, namespace: file }));
      onResolve({ filter: /^\./, namespace: file }, () => ({ external: true }));
      onLoad({ filter, namespace: file }, () => ({ contents }));
    },
  };
}

/** re2js is for templates here. In the server's bundle, every member would read and keep it. */
const withoutRe2js = loadedFrom("re2js.cjs", /^re2js$/);
/** The tables of East Asian encodings take 150 kB, so the tools and the console share one copy. */
const TABLES = "node_modules/@exodus/bytes/fallback/multi-byte.encodings.json";
const withoutTables = loadedFrom("multi-byte.cjs", /\/multi-byte\.encodings\.json$/);

/**
 * A release starts the console from the tools' snapshot. There, a thread that loads node:net or
 * node:crypto aborts the whole process. The console's thread uses neither, so its bundle has only
 * the files that it needs, and not all that the entry points of their modules import.
 */
const onlyWhatIsUsed: Plugin = {
  name: "only-what-is-used",
  setup({ onResolve }) {
    onResolve({ filter: /^\..*\.ts$/ }, ({ path, resolveDir }) =>
      resolveDir.startsWith(join(root, "src"))
        ? { path: join(resolveDir, path), sideEffects: false }
        : undefined,
    );
    onResolve({ filter: /^node:/ }, ({ path }) => ({ path, external: true, sideEffects: false }));
  },
};

const PLUGINS: Record<string, Plugin[]> = {
  quord: [callers, asciiLiquid, withoutRe2js],
  quordctl: [withoutBackup, withoutTables],
  quordutl: [withoutBackup],
  "whole-tools": [withoutTables],
};

/** The bundles contain these libraries, whose licenses have to come with them. */
const LICENSES = {
  yaml: "LICENSE",
  "dot-properties": "LICENSE",
  "toml-eslint-parser": "LICENSE",
  "@exodus/bytes": "LICENSE",
  "eslint-visitor-keys": "LICENSE",
  bcryptjs: "LICENSE",
  jose: "LICENSE.md",
  diff: "LICENSE",
  ignore: "LICENSE-MIT",
  liquidjs: "LICENSE",
  re2js: "LICENSE",
  aws4fetch: "LICENSE",
  ajv: "LICENSE",
  "ajv-draft-04": "LICENSE",
  "ajv-formats": "LICENSE",
  "fast-deep-equal": "LICENSE",
  "fast-uri": "LICENSE",
  "json-schema-traverse": "LICENSE",
};

/** What esbuild has read for each bundle. */
const metafiles: Metafile[] = [];

/**
 * The first run of a command fills its cache of compiled code. The build makes that run, because
 * users may lack the right to write the cache, and a member that compiles its bundle takes 6 MiB
 * more. V8 accepts a cache only under the same flags, which the server gets from its launcher.
 */
function fillCodeCache(name: string, loader: string): void {
  const hasLauncher = name === "quord" && process.platform !== "win32";
  const [program, script] = hasLauncher ? ["sh", `${root}bin/quord`] : [process.execPath, loader];
  const env = { ...process.env, QUORD_NODE: process.execPath };
  execFileSync(program, [script, "--help"], { stdio: "ignore", env });
}

/** One step for each command, one for the other bundles, and one for the rest. */
const STEPS = Object.keys(COMMANDS).length + 2;
let stepsBegun = 0;

const sources = digestOfSources(root);
process.on("exit", () => giveBuildToOwner(root));
rmSync(`${root}dist`, { recursive: true, force: true });
// The loaders keep compiled code here if the folder exists. A package is packed without it.
mkdirSync(`${root}dist/cache`, { recursive: true });
const start = await startOfProcess();
for (const [name, entry] of Object.entries(COMMANDS)) {
  beginStep(name);
  await bundleWith({
    entryPoints: [entry],
    outfile: `dist/${name}.main.cjs`,
    plugins: PLUGINS[name] ?? [],
  });
  // The launcher is the same file for all commands: it starts the command whose name it has.
  if (name === "quordctl" || name === "quordutl")
    copyFileSync(`${root}bin/quord`, `${root}bin/${name}`);
  const loader = `${root}dist/${name}.cjs`;
  const bundle = readFileSync(`${root}dist/${name}.main.cjs`);
  if (!isAscii(bundle))
    throw new Error(`${name} would take twice the memory: a regular expression in it is not ASCII`);
  const digest = createHash("sha256").update(bundle).digest("hex").slice(0, 16);
  const loaded = { name, start: name in BACKUP_COMMANDS ? `${toBackup(name)}\n${start}` : start };
  const text = name === "quord" ? serverLoader(loaded) : toolLoader({ ...loaded, digest });
  writeFileSync(loader, text);
  fillCodeCache(name, loader);
}
writePackageCommands(`${root}dist`);
beginStep("the threads and the console");
copyFileSync(`${root}src/server/process/notify-socket.sh`, `${root}dist/notify-socket.sh`);
await bundleWith({
  entryPoints: ["src/server/credentials/bcrypt-thread.ts"],
  outfile: "dist/bcrypt-thread.cjs",
});
await bundleWith({
  entryPoints: ["src/server/schemas/schema-thread.ts"],
  outfile: "dist/schema-thread.cjs",
});
await bundleWith({
  entryPoints: ["src/apps/targets/links-thread.ts"],
  outfile: "dist/links-thread.cjs",
});
await bundleWith({ entryPoints: ["src/apps/console/index.ts"], outfile: "dist/console.cjs" });
await bundleWith({
  entryPoints: ["src/apps/console/jobs/console-thread.ts"],
  outfile: "dist/console-thread.cjs",
  plugins: [onlyWhatIsUsed, withoutTables],
});
await bundleWith({ entryPoints: ["re2js"], outfile: "dist/re2js.cjs", sourcemap: false });
writeFileSync(
  `${root}dist/multi-byte.cjs`,
  `module.exports = ${readFileSync(root + TABLES, "utf8")}`,
);
for (const [library, file] of Object.entries(LICENSES)) {
  const name = library.replace("@", "").replace("/", "-");
  copyFileSync(`${root}node_modules/${library}/${file}`, `${root}dist/${name}.LICENSE`);
}
beginStep("the web page, the libraries and the start-up snapshot");
const [page] = await Promise.all([buildConsolePage(), buildLibraries(), buildSnapshot()]);
const packages = bundledPackages(root, [...metafiles, page]);
writeFileSync(`${root}${BUNDLED_FILE}`, `${JSON.stringify(packages, undefined, 2)}\n`);
recordBuild(root, sources);
tell(`Built in ${process.uptime().toFixed(1)} s. "npm start" starts a server.`);

function beginStep(what: string): void {
  tell(`[${++stepsBegun}/${STEPS}] Building ${what}`);
}

/** Shows progress at a terminal. Standard output stays free, since `npm pack` prints its result there. */
function tell(text: string): void {
  if (process.stderr.isTTY) process.stderr.write(`${text}\n`);
}

/** Builds a bundle for Node with the common options and these, and records what is in it. */
async function bundleWith(options: BuildOptions): Promise<void> {
  const plugins = [lazyIgnore, ...(options.plugins ?? [])];
  metafiles.push((await build({ ...BUNDLE, ...options, plugins, metafile: true })).metafile);
}

/** Builds the start-up snapshot of the tools. They also work without it, but start more slowly. */
async function buildSnapshot(): Promise<void> {
  const script = "dist/snapshot/tools.cjs";
  await bundleWith({
    entryPoints: ["tools/snapshot/entry.ts"],
    outfile: script,
    // Only the Node.js of a checkout or a release runs this bundle.
    inject: [],
    // A tool runs its command if its file is Node's main script. An empty name prevents that here.
    define: { "import.meta.filename": '""', "import.meta.dirname": '""', BUILT_FROM_COMMIT },
  });
  // Only the shell launcher starts from a snapshot.
  if (process.platform === "win32") return;
  const args = [...SNAPSHOT_FLAGS, "--snapshot-blob=dist/snapshot/tools.blob", "--build-snapshot"];
  await withMember([process.execPath, `${root}dist/quord.cjs`], (endpoint) =>
    // Only the Node that built a snapshot can read it, so the build uses the launcher's Node.
    execFileSync(`${root}node_modules/.bin/node`, [...args, script], {
      cwd: root,
      env: { QUORD_WARM_UP: endpoint },
      stdio: "pipe",
      timeout: 60_000,
    }),
  ).catch((error: Error) => console.warn(`The tools get no start-up snapshot: ${error.message}`));
}

/**
 * Returns the code that a process runs before it loads its bundle, which takes longer than the
 * start of Node.
 */
async function startOfProcess(): Promise<string> {
  const { outputFiles } = await build({
    stdin: {
      contents: `import { settle } from "./src/common/command-line/launched.ts";
        settle(process.env, { isTool: !__filename.endsWith("quord.cjs") });`,
      resolveDir: root,
    },
    write: false,
    bundle: true,
    platform: "node",
    format: "cjs",
    target: TARGET,
    minifyWhitespace: true,
    minifySyntax: true,
  });
  return outputFiles[0]!.text;
}
