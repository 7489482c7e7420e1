import type { CallContext, Client } from "../core/index.ts";
import { RangeFollower, rangeOfSelection } from "../recipes/index.ts";
import { REPORTS } from "./report.ts";

export interface StreamListener {
  onOpen(): void;
  /** The cluster may have been restored since `onOpen`, with old reports and their leases. */
  onEnd(): void;
  /** Called with each reason why no stream is open. */
  onError(error: Error): void;
}

/**
 * Keeps a watch stream open until the signal of `limits` aborts, because every restore breaks a
 * stream. Only the life of the stream matters, so it watches a key that nobody writes.
 */
export function followStreams(
  client: Client,
  limits: () => CallContext,
  { onOpen, onEnd, onError }: StreamListener,
): void {
  void new RangeFollower(client, rangeOfSelection({ ...REPORTS, isExact: true }), {
    signal: limits().signal!,
    limits,
    list: async () => (onOpen(), 0),
    apply: async () => {},
    onStale: onEnd,
    onError,
  }).run();
}
