import { toast } from "../../parts/toast.tsx";
import { problemOf, send } from "../../shell/api.ts";

type Range = { readonly key: Uint8Array } | { readonly prefix: Uint8Array };

/**
 * Reports a write, and offers to roll it back. A later change in the range refuses that. A write
 * without a revision has found its work done: by others, or by an attempt whose answer was lost.
 */
export function toastWithUndo(message: string, range: Range, revision: number | undefined): void {
  if (revision === undefined) return toast("This was done already. History can undo it.");
  const params = { ...range, to: revision - 1, seen: revision };
  const undo = async () => {
    try {
      const { skipped } = await send<{ skipped: unknown[] }>("POST", "/v1/rollback", { params });
      if (skipped.length === 0) toast("Undone");
      else toast("A key whose lease has ended cannot come back.", { tone: "danger" });
    } catch (error) {
      toast(`The undo has failed: ${problemOf(error).message}`, { tone: "danger" });
    }
  };
  toast(message, { action: { title: "Undo", run: () => void undo() } });
}
