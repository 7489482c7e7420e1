import type { Plugin } from "esbuild";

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
