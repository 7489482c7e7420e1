import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

type Collect = (options?: { readonly type: "minor" }) => void;

let collect: Collect | undefined;

/** Collects all garbage before it returns. Unlike `collectGarbage`, it blocks the event loop. */
export function collectAtOnce(): void {
  if (collect === undefined) {
    // Only a context that is made under this flag has the function. The compile cache needs the
    // default back.
    setFlagsFromString("--expose-gc");
    collect = runInNewContext("gc") as Collect;
    setFlagsFromString("--no-expose-gc");
  }
  collect();
  // A thread frees the dead buffers, and may get no CPU for long. The next collection waits for it.
  collect({ type: "minor" });
}
