/** A notice for each open stage, and for each abort that has ended. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { counted, equalBytes } from "../../../../common/base/index.ts";
import type { AbortResult, ReportedStage } from "../../../console/api/rollouts/rollout-types.ts";
import { Button } from "../../parts/button.tsx";
import { formatNumber } from "../../parts/bytes.tsx";
import { Notice } from "../../parts/states.tsx";
import { Text } from "../../parts/text.tsx";
import { formatSeconds, Time } from "../../parts/time.tsx";
import { type KeyJson, keyOf } from "../../shell/bytes.ts";
import { href } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { useStore } from "../../shell/store.ts";
import { UserStore } from "../../shell/user-state.ts";
import { inOwnWords } from "../../shell/wording.ts";
import { folderOf, unlessEmpty } from "../keys/paths.ts";
import { Names, Problems } from "./machine-lists.tsx";
import { AbortDialog, StageDialog } from "./stage-dialogs.tsx";

const NAMES_SHOWN = 3;
/** The console's process keeps fewer results than this, so none comes back. */
const DISMISSED_MAX = 64;

const dismissed = new UserStore<readonly string[]>(() => []);

interface Props {
  readonly stages: readonly ReportedStage[];
  readonly aborted: readonly AbortResult[];
  readonly hasMore: boolean;
  /** The key or folder of the page. A notice names its stage if the stage has another name. */
  readonly shown: Uint8Array;
  readonly onChange: () => void;
}

export function Stages({ stages, aborted, hasMore, shown, onChange }: Props): VNode | null {
  const hidden = useStore(dismissed);
  const results = aborted.filter((one) => !hidden.includes(one.id));
  if (stages.length + results.length === 0) return null;
  const isOther = (one: KeyJson): boolean => !equalBytes(keyOf(one), shown);
  return (
    <section class="rollout-stages" aria-label="Stages">
      {results.map((result) => (
        <Result key={result.id} result={result} namesKey={isOther(result)} />
      ))}
      {stages.map((stage) => (
        // With the id as the key, an open dialog closes with its stage, and never shows the next.
        <Stage key={stage.id} stage={stage} namesKey={isOther(stage)} onChange={onChange} />
      ))}
      {hasMore && <p class="muted small">There may be more stages. Open a folder further down.</p>}
    </section>
  );
}

function KeyLink({ of }: { of: KeyJson }): VNode {
  const key = keyOf(of);
  const prefix = folderOf(key);
  const place = equalBytes(prefix, key) ? { prefix } : { prefix: unlessEmpty(prefix), key };
  return (
    <>
      <a class="mono" href={href("/keys", place)}>
        <Text value={key} charactersMax={100} />
      </a>
      {": "}
    </>
  );
}

interface StageProps extends Pick<Props, "onChange"> {
  readonly stage: ReportedStage;
  readonly namesKey: boolean;
}

function Stage({ stage, namesKey, onChange }: StageProps): VNode {
  const { isReadOnly } = useSession();
  const [dialog, setDialog] = useState<"details" | "abort" | undefined>(undefined);
  const close = () => setDialog(undefined);
  const { failure, isAborting, machineCount, returnedCount } = stage;
  const { changeCount, overtakenCount, failed, failedCount } = stage;
  const isWell = failure === undefined && overtakenCount + failedCount === 0;
  const age = formatSeconds(stage.ageMs / 1000, { units: 1 });
  const actions = (
    <div class="row">
      <Button isSmall icon="diff" onClick={() => setDialog("details")}>
        Show stage
      </Button>
      {!isReadOnly && !isAborting && (
        <Button isSmall icon="undo" onClick={() => setDialog("abort")}>
          Abort…
        </Button>
      )}
    </div>
  );
  return (
    <>
      <Notice tone={isWell ? "accent" : "warning"} action={actions}>
        {namesKey && <KeyLink of={stage} />}
        {failure === undefined ? (
          <>
            <b>
              A stage{changeCount > 1 && ` of ${counted(changeCount, "key")}`} has been open for{" "}
              {age}
            </b>
            , on <Names names={stage.machines} count={machineCount} most={NAMES_SHOWN} />.
          </>
        ) : (
          <>
            <b>A stage is being undone</b> (<Text value={failure} charactersMax={100} />
            ).{" "}
            <span role="status">
              Sent back: {formatNumber(returnedCount)} of{" "}
              {counted(machineCount + returnedCount, "machine")}.
            </span>
          </>
        )}
        {failure === undefined && failedCount > 0 && (
          <b>
            {" "}
            It has failed on{" "}
            <Names names={failed.map((it) => it.machine)} count={failedCount} most={NAMES_SHOWN} />.
          </b>
        )}
        {overtakenCount > 0 &&
          ` Somebody has written ${formatNumber(overtakenCount)} of its keys, so it can only be aborted.`}
      </Notice>
      {dialog === "details" && <StageDialog stage={stage} onClose={close} />}
      {dialog === "abort" && <AbortDialog stage={stage} onClose={close} onBegun={onChange} />}
    </>
  );
}

function Result({ result, namesKey }: { result: AbortResult; namesKey: boolean }): VNode {
  const { id, error, isHalted, notBack, notBackCount } = result;
  const dismiss = () => dismissed.set([...dismissed.value, id].slice(-DISMISSED_MAX));
  const when = <Time value={Date.now() - result.ageMs} />;
  const action = <Button kind="quiet" isSmall icon="close" label="Dismiss" onClick={dismiss} />;
  return (
    <Notice tone={error === undefined && notBackCount === 0 ? "success" : "danger"} action={action}>
      {namesKey && <KeyLink of={result} />}
      {error !== undefined ? (
        <>
          <b>The abort stopped {when}:</b> <Text value={inOwnWords(error)} />. If the stage is still
          open, abort it again.
        </>
      ) : isHalted ? (
        <>
          <b>The abort stopped {when}, because going back has broken a healthy machine.</b> The old
          files may no longer work. Repair the cause, or go forward with quordctl deploy --continue.
          <Problems problems={notBack} count={notBackCount} />
        </>
      ) : notBackCount === 0 ? (
        <b>The stage was aborted {when}, and all of its machines are back.</b>
      ) : (
        <>
          <b>
            The stage was aborted {when}, but {counted(notBackCount, "machine")} did not come back.
          </b>
          <Problems problems={notBack} count={notBackCount} />
        </>
      )}
    </Notice>
  );
}
