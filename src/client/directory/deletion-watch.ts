import { sleep } from "../../common/timers/index.ts";
import { type Client, StatusError } from "../core/index.ts";
import { waitWhile } from "../recipes/index.ts";
import { keyOf, type Named } from "./layout.ts";

/** The pause after a deletion. It bounds the writes if somebody keeps deleting a record. */
const PAUSE_MS = 250;
/** The pause after a member has refused the watch. */
const REFUSED_MS = 5_000;

/**
 * Calls `onDoubt` whenever the record of an instance may have been deleted, whoever owned it: after
 * a deletion, and at the start of each stream. It takes two watches, until the signal aborts.
 */
export function watchDeletions(
  client: Client,
  instance: Named,
  onDoubt: () => void,
  signal: AbortSignal,
): void {
  const onStream = async (): Promise<boolean> => {
    onDoubt();
    return true;
  };
  const follow = async (key: Uint8Array): Promise<void> => {
    while (!signal.aborted) {
      try {
        await waitWhile(client, key, onStream, signal);
        onDoubt();
        await sleep(PAUSE_MS, signal);
      } catch (error) {
        if (!(error instanceof StatusError)) throw error;
        await sleep(REFUSED_MS, signal);
      }
    }
  };
  void follow(keyOf("up", instance));
  void follow(keyOf("down", instance));
}
