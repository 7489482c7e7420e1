import type { VNode } from "preact";
import { counted } from "../../../../common/base/index.ts";
import type { Undone } from "../../../console/api/undo/undo-types.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { toast } from "../../parts/toast.tsx";
import { problemOf, send } from "../../shell/api.ts";
import { useStore } from "../../shell/store.ts";
import { UserStore } from "../../shell/user-state.ts";
import { undoJson } from "../folder/edits.ts";
import type { Scope } from "../history/scope.ts";
import { mayEndStage, StageWarning, type Write } from "../rollout/stage-warning.tsx";
import { readKey } from "./stored.ts";

/** Resolves with a sentence if it has done only a part. Rejects with `Problem`. */
type Undo = () => Promise<string | undefined>;

interface Question {
  readonly message: string;
  readonly write: Write;
  readonly undo: Undo;
}

/** The undo that waits for the person's answer. */
const question = new UserStore<Question | undefined>(() => undefined);

/**
 * Reports a write, and offers to undo it. The undo is refused after a later change of a key that
 * the write has changed. Without a `revision` the write had nothing to do: another client had made
 * the change, or an attempt whose answer was lost. `undoing` is what the undo would write.
 */
export function toastWithUndo(
  message: string,
  scope: Scope,
  revision: number | undefined,
  undoing: Write = { of: scope },
): void {
  if (revision === undefined) return toast("This was done already. History can undo it.");
  const params = { ...scope, revision, seen: revision };
  offerUndo(message, undoing, async () => {
    const { skipped } = await send<Undone>("POST", "/api/undo", { params });
    if (skipped.length === 0) return undefined;
    if (scope.key !== undefined) return void (await undoLeased(scope.key, revision));
    return `Undone, except for ${counted(skipped.length, "key")} with a lease.`;
  });
}

/** An undo skips a key with a lease, but here the person has just written that very key. */
async function undoLeased(key: Uint8Array, revision: number): Promise<void> {
  const [before, after] = await Promise.all([readKey(key, revision - 1), readKey(key, revision)]);
  const base = { ...before, value: before.pair && before.value, lease: before.pair?.lease };
  const edit = undoJson({ key, base, value: after.pair && after.value }, revision);
  await send("POST", "/api/edits", { body: { edits: [edit] } });
}

/** Reports a write, with a button for `undo`. It asks first if its `write` may end a stage. */
export function offerUndo(message: string, write: Write, undo: Undo): void {
  const askOrUndo = async (): Promise<void> => {
    if (await mayEndStage(write)) question.set({ message, write, undo });
    else await undoAndReport(undo);
  };
  toast(message, { action: { title: "Undo", run: () => void askOrUndo().catch(reportFailure) } });
}

async function undoAndReport(undo: Undo): Promise<void> {
  const rest = await undo();
  toast(rest ?? "Undone", { tone: rest === undefined ? "success" : "danger" });
}

function reportFailure(error: unknown): void {
  toast(`The undo has failed: ${problemOf(error).message}`, { tone: "danger" });
}

/** The question before an undo that may end a stage. */
export function UndoQuestion(): VNode | null {
  const asked = useStore(question);
  const close = () => question.set(undefined);
  if (asked === undefined) return null;
  const confirm = () => {
    close();
    undoAndReport(asked.undo).catch(reportFailure);
  };
  const footer = (
    <>
      <Button autofocus onClick={close}>
        Cancel
      </Button>
      <Button kind="primary" icon="undo" type="submit">
        Undo
      </Button>
    </>
  );
  return (
    <Dialog
      title="Undo, although a stage is open?"
      footer={footer}
      onClose={close}
      onSubmit={confirm}
    >
      <StageWarning {...asked.write} />
      <p>This takes back your change “{asked.message}”.</p>
    </Dialog>
  );
}
