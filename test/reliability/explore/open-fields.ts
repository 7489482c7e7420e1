import { registerHooks } from "node:module";

const OPENED = ["/src/consensus/raft/", "/src/storage/disk/wal-files.ts"];

/**
 * Renames `#name` to `_name` in raft and the WAL as they are loaded, so that `values.ts` can copy
 * and compare their objects. Call this before they are imported. A copy of an object that still has
 * private fields throws when it uses one, so none can be missed silently.
 */
export function openFields(): void {
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!OPENED.some((path) => url.includes(path))) return loaded;
      return { ...loaded, source: String(loaded.source).replaceAll(/#(?=[a-z])/g, "_") };
    },
  });
}
