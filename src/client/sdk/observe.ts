import { observeLeader } from "../recipes/index.ts";
import type { Entry } from "./api/keys.ts";
import type { Core, Lifetime } from "./core.ts";
import { firstEntry } from "./entry.ts";
import { throwIfAborted } from "./failures.ts";
import { leavable } from "./leavable.ts";

/** The leaders of an election, from the first `next` on. */
export function observe(
  core: Core,
  name: Uint8Array,
  signal: AbortSignal | undefined,
): AsyncIterable<Entry | undefined> {
  let life: Lifetime | undefined;
  async function* leaders(): AsyncGenerator<Entry | undefined, void> {
    life = core.lifetime(signal);
    try {
      for await (const leader of observeLeader(core.rpc, name, life.signal))
        yield firstEntry(leader);
    } catch (error) {
      if (!life.signal.aborted) throw core.failure(error);
    } finally {
      await life.close();
    }
    throwIfAborted(signal);
  }
  return leavable(leaders(), () => life?.close());
}
