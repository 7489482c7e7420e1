import { toast } from "../../parts/toast.tsx";
import { problemOf, send } from "../../shell/api.ts";

type Range = { readonly key: Uint8Array } | { readonly prefix: Uint8Array };

/** Reports a write, and offers to roll it back. A later change in the range refuses that. */
export function toastWithUndo(message: string, range: Range, revision: number): void {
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
