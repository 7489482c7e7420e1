/** The table's edits. They belong to the tab, so they outlast a visit to other folders and views. */
import type { VNode } from "preact";
import { useLayoutEffect, useState } from "preact/hooks";
import { counted } from "../../../../common/base/index.ts";
import { Button } from "../../parts/button.tsx";
import { draftStore } from "../../shell/drafts.ts";
import { useStore } from "../../shell/store.ts";
import { type Edits, type KeyEdit, NO_EDITS, withEdit } from "./edits.ts";
import { Review } from "./review.tsx";

export const unsaved = draftStore(NO_EDITS, (edits) => edits.size === 0);

export function stage(edit: KeyEdit): void {
  unsaved.set(withEdit(unsaved.value, edit));
}

/** The number of edits, and the way to their review. Renders nothing without edits. */
export function UnsavedBar(): VNode | null {
  const edits = useStore(unsaved);
  return edits.size === 0 ? null : <Bar edits={edits} />;
}

function Bar({ edits }: { edits: Edits }): VNode {
  const [isReviewing, setReviewing] = useState(false);
  useLayoutEffect(() => {
    const review = (event: KeyboardEvent) => {
      if (event.key !== "s" || !(event.ctrlKey || event.metaKey)) return;
      event.preventDefault();
      if (document.querySelector("dialog") === null) setReviewing(true);
    };
    addEventListener("keydown", review);
    return () => removeEventListener("keydown", review);
  }, []);
  const count = counted(edits.size, "unsaved change");
  return (
    <section class="unsaved" aria-label="Unsaved changes">
      <b class="grow" role="status">
        {count}
      </b>
      <Button onClick={() => confirm(`Discard ${count}?`) && unsaved.set(NO_EDITS)}>Discard</Button>
      <Button kind="primary" icon="diff" title="Ctrl+S" onClick={() => setReviewing(true)}>
        Review and save
      </Button>
      {isReviewing && (
        <Review
          edits={edits}
          onChange={(next) => unsaved.set(next)}
          onClose={() => setReviewing(false)}
        />
      )}
    </section>
  );
}
