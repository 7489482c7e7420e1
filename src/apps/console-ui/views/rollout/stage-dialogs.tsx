/** The details of a stage with its diffs, and the confirmation of its abort. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { counted } from "../../../../common/base/index.ts";
import type {
  ChangeInfo,
  ReportedStage,
  StageFiles,
} from "../../../console/api/rollouts/rollout-types.ts";
import { Badge, CHANGE_TONES } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Facts } from "../../parts/page.tsx";
import { Loaded, Notice, ProblemNotice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";
import { getJson, send, useAction, useLoad } from "../../shell/api.ts";
import { keyOf, valueOf } from "../../shell/bytes.ts";
import { Names, Problems } from "./machine-lists.tsx";

interface Props {
  readonly stage: ReportedStage;
  readonly onClose: () => void;
}

export function StageDialog({ stage, onClose }: Props): VNode {
  const { changes, changeCount, failed, failedCount } = stage;
  const facts = {
    Opened: <Time value={Date.now() - stage.ageMs} />,
    Note: stage.note && <Text class="mono" value={stage.note} />,
    "Machines with the staged values": <Names names={stage.machines} count={stage.machineCount} />,
    "Failed on": failedCount > 0 ? <Problems problems={failed} count={failedCount} /> : undefined,
    "Being undone because": stage.failure && <Text value={stage.failure} />,
  };
  const title = (
    <>
      The stage of <Text class="value-name" value={keyOf(stage)} charactersMax={200} />
    </>
  );
  return (
    <Dialog isWide title={title} onClose={onClose}>
      <Facts facts={facts} />
      {changes.map((change, at) => (
        <Change key={at} stageId={stage.id} change={change} isFirst={at === 0} />
      ))}
      {changeCount > changes.length && (
        <p class="muted">and {counted(changeCount - changes.length, "more key")}</p>
      )}
    </Dialog>
  );
}

interface ChangeProps {
  readonly stageId: string;
  readonly change: ChangeInfo;
}

/** A stage may have a hundred files, so only the first diff is loaded at once. */
function Change({ stageId, change, isFirst }: ChangeProps & { isFirst: boolean }): VNode {
  const [isShown, setShown] = useState(isFirst);
  return (
    <div class="key-change">
      <div class="key-change-head">
        <Badge tone={CHANGE_TONES[change.kind]}>{change.kind}</Badge>
        <Text class="mono grow" value={keyOf(change)} charactersMax={300} />
        {change.isOvertaken && <Badge tone="warning">written since</Badge>}
        {!isShown && (
          <Button kind="quiet" isSmall icon="diff" onClick={() => setShown(true)}>
            Show diff
          </Button>
        )}
      </div>
      {isShown && <ChangeDiff stageId={stageId} change={change} />}
    </div>
  );
}

/** A staged value never changes, so it is loaded once. */
function ChangeDiff({ stageId, change }: ChangeProps): VNode {
  const key = keyOf(change);
  const load = useLoad(async (signal) => {
    const params = { key, id: stageId };
    const { present, staged } = await getJson<StageFiles>("/api/stage/files", params, signal);
    return { before: present && valueOf(present), after: staged && valueOf(staged) };
  }, []);
  if (load.problem?.status === 403) {
    return (
      <p class="key-change-note muted">The diff needs read permission under rollout-values/.</p>
    );
  }
  return (
    <Loaded load={load}>
      {({ before, after }) =>
        after === undefined && change.kind !== "deleted" ? (
          <Notice tone="warning">
            Somebody has changed or deleted the staged value. Abort the stage.
          </Notice>
        ) : (
          <Diff name={key} before={before} after={after} />
        )
      }
    </Loaded>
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
        <p>An abort needs the permissions of a role that may deploy these keys.</p>
      )}
      <p>
        The stage of <Text class="mono" value={key} charactersMax={200} /> is on{" "}
        <Names names={stage.machines} count={stage.machineCount} most={10} />. Its machines go back
        to the present values, batch by batch. No key changes, and a deploy that is running stops.
      </p>
      <p class="muted">
        This can take minutes. It goes on if you close the page, but stops if you sign out.
      </p>
    </Dialog>
  );
}
