/**
 * The dialog that opens the tree at a past revision, and the notice that leads back to the present.
 */
import { useState } from "preact/hooks";
import { Button, LinkButton } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Field } from "../../parts/field.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { getJson, useAction } from "../../shell/api.ts";
import { readPoint } from "../../shell/point.ts";
import { navigate, useRoute } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";

export function PastDialog({ onClose }: { onClose: () => void }) {
  const route = useRoute();
  const hasTimes = useSession().server === "quord";
  const [point, setPoint] = useState(route.text("rev") ?? "");
  const { run, isBusy, problem } = useAction(async () => {
    const at = await readPoint(point.trim());
    const { revision } = await getJson<{ revision: number }>("/v1/revision", { at });
    navigate(route.with({ rev: revision }));
    onClose();
  });
  const hint = hasTimes
    ? "Such as 1042, 15m ago, 10:05, or 2026-03-01 10:05."
    : "etcd keeps no times of changes, so this must be a number.";
  return (
    <Dialog
      title="Show the keys as they were"
      onClose={onClose}
      onSubmit={run}
      footer={
        <Button kind="primary" type="submit" isBusy={isBusy}>
          Show
        </Button>
      }
    >
      <Field label={hasTimes ? "Revision or time" : "Revision"} hint={hint}>
        <input
          required
          autofocus
          value={point}
          onInput={(event) => setPoint(event.currentTarget.value)}
        />
      </Field>
      <ProblemNotice problem={problem} />
    </Dialog>
  );
}

export function PastNotice({ rev }: { rev: number }) {
  const back = (
    <LinkButton isSmall href={useRoute().with({ rev: undefined })}>
      Back to now
    </LinkButton>
  );
  return (
    <div class="keys-past">
      <Notice tone="accent" action={back}>
        These are the keys as they were at <b>revision {rev}</b>. They cannot be changed here.
      </Notice>
    </div>
  );
}
