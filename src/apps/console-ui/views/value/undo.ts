import { toast } from "../../parts/toast.tsx";
import { problemOf, send } from "../../shell/api.ts";

type Range = { readonly key: Uint8Array } | { readonly prefix: Uint8Array };

/**
 * Reports a write, and offers to roll it back. The undo is refused after a later change in the
 * range. Without a `revision` the write had nothing to do: another client had made the change, or
 * an attempt whose answer was lost.
 */
export function toastWithUndo(message: string, range: Range, revision: number | undefined): void {
  if (revision === undefined) return toast("This was done already. History can undo it.");
  const params = { ...range, to: revision - 1, seen: revision };
  offerUndo(message, async () => {
    const { skipped } = await send<{ skipped: unknown[] }>("POST", "/v1/rollback", { params });
    return skipped.length === 0 ? undefined : "A key whose lease has ended cannot come back.";
  });
}

/** `undo` resolves with a sentence if it has done only a part, and rejects with `Problem`. */
export function offerUndo(message: string, undo: () => Promise<string | undefined>): void {
  const run = async () => {
    const failure = await undo().catch(
      (error) => `The undo has failed: ${problemOf(error).message}`,
    );
    if (failure === undefined) toast("Undone");
    else toast(failure, { tone: "danger" });
  };
  toast(message, { action: { title: "Undo", run: () => void run() } });
}
