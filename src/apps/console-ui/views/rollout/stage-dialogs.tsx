/** The details of a stage with its diff, and the confirmation of its abort. */
import { Fragment, type VNode } from "preact";
import type { StageFiles, StageInfo } from "../../../console/api/rollouts/rollout-types.ts";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Facts } from "../../parts/page.tsx";
import { Loaded, Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";
import { getJson, send, useAction, useLoad } from "../../shell/api.ts";
import { keyOf, valueOf } from "../../shell/bytes.ts";

interface Props {
  readonly stage: StageInfo;
  readonly onClose: () => void;
}

/** `web1, web2 and 5 more`. */
export function MachineNames({ stage, most }: { stage: StageInfo; most?: number }): VNode {
  const shown = stage.machines.slice(0, most);
  const rest = stage.machineCount - shown.length;
  return (
    <>
      {stage.machineCount === 0 && "no machine"}
      {shown.map((machine, at) => (
        <Fragment key={machine}>
          {at > 0 && ", "}
          <Text value={machine} charactersMax={60} />
        </Fragment>
      ))}
      {rest > 0 && ` and ${formatNumber(rest)} more`}
    </>
  );
}

/** The files of a stage never change, so they are loaded once. */
export function StageDialog({ stage, onClose }: Props): VNode {
  const key = keyOf(stage);
  const load = useLoad(async (signal) => {
    const files = await getJson<StageFiles>("/api/stage/files", { key, id: stage.id }, signal);
    return { before: valueOf(files.present), after: files.staged && valueOf(files.staged) };
  }, []);
  const facts = {
    Opened: <Time value={Date.now() - stage.ageMs} />,
    "Machines with the staged file": <MachineNames stage={stage} />,
    "Being undone because": stage.failure && <Text value={stage.failure} />,
  };
  const title = (
    <>
      The stage of <Text class="value-name" value={key} charactersMax={200} />
    </>
  );
  return (
    <Dialog isWide title={title} onClose={onClose}>
      <Facts facts={facts} />
      <Loaded load={load} needs="the permission to read the key and its stage">
        {({ before, after }) =>
          after === undefined ? (
            <Notice tone="warning">
              Somebody has changed or deleted the staged file. Abort the stage.
            </Notice>
          ) : (
            <Diff
              name={key}
              title="From the key to the staged file"
              before={before}
              after={after}
            />
          )
        }
      </Loaded>
    </Dialog>
  );
}

export function AbortDialog({ stage, onClose, onBegun }: Props & { onBegun: () => void }): VNode {
  const key = keyOf(stage);
  const abort = useAction(async () => {
    await send("POST", "/api/stage/abort", { params: { key, id: stage.id } });
    onClose();
    onBegun();
  });
  const footer = (
    <>
      <Button autofocus onClick={onClose}>
        Cancel
      </Button>
      <Button kind="danger" type="submit" isBusy={abort.isBusy}>
        Abort the stage
      </Button>
    </>
  );
  return (
    <Dialog title="Abort this stage?" footer={footer} onClose={onClose} onSubmit={abort.run}>
      <ProblemNotice problem={abort.problem} />
      {abort.problem?.status === 403 && (
        <p>An abort needs write permission for the stage, and read permission for the reports.</p>
      )}
      <p>
        The stage of <Text class="mono" value={key} charactersMax={200} /> is on{" "}
        <MachineNames stage={stage} most={10} />. Its machines go back to the key's file, batch by
        batch. The key does not change, and a deploy that is running stops.
      </p>
      <p class="muted">
        This can take minutes. It goes on if you close the page, but stops if you sign out.
      </p>
    </Dialog>
  );
}
