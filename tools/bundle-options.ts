/** The options of esbuild that all bundles of the programs share. */
import { fileURLToPath } from "node:url";
import type { BuildOptions, Plugin } from "esbuild";
import { commitOf } from "./commit.ts";
import { TARGET } from "./node-version.ts";

const root = fileURLToPath(new URL("..", import.meta.url));

/** `src/common/command-line/version.ts` reads this name. */
export const BUILT_FROM_COMMIT = JSON.stringify(commitOf(root));

export const BUNDLE: BuildOptions = {
  absWorkingDir: root,
  bundle: true,
  platform: "node",
  // CommonJS starts faster: when an ECMAScript module imports one of Node's built-in modules, Node
  // reads every export of that module.
  format: "cjs",
  supported: { "dynamic-import": false },
  target: TARGET,
  sourcemap: "linked",
  sourcesContent: false,
  define: {
    "import.meta.filename": "__filename",
    "import.meta.dirname": "__dirname",
    BUILT_FROM_COMMIT,
  },
  minifyWhitespace: true,
  minifySyntax: true,
  legalComments: "linked",
  logLevel: "warning",
};

/**
 * The library `ignore` is CommonJS, so each bundle that imports anything of `common/files` would
 * contain it, and run it at the start. Behind this function, it is only in the bundles that match
 * patterns, and runs at the first pattern.
 */
export const lazyIgnore: Plugin = {
  name: "lazy-ignore",
  setup({ onLoad, onResolve }) {
    const filter = /^ignore$/;
    const contents = 'export default (options) => require("ignore")(options);';
    onResolve({ filter, namespace: "file" }, ({ path }) => ({ path, namespace: "lazy" }));
    onLoad({ filter, namespace: "lazy" }, () => ({ contents, resolveDir: import.meta.dirname }));
  },
};
