import { useState } from "preact/hooks";
import type { InstanceDetails } from "../../../console/api/services-types.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import { Field } from "../../parts/field.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { toast } from "../../parts/toast.tsx";
import { send, useAction } from "../../shell/api.ts";

interface Props {
  readonly service: string;
  readonly instance: InstanceDetails;
  readonly passingCount: number | undefined;
  readonly onDone: () => void;
  readonly onClose: () => void;
}

/** Drains an instance, or ends its drain if it has one. */
export function DrainDialog({ service, instance, passingCount, onDone, onClose }: Props) {
  const { address, health, isMarked } = instance;
  const [reason, setReason] = useState("");
  const verb = isMarked ? "Undrain" : "Drain";
  const { run, isBusy, problem } = useAction(async () => {
    await send("POST", `/api/service/${verb.toLowerCase()}`, {
      body: { service, address, reason },
    });
    toast(`${verb}ed ${address}`);
    onDone();
    onClose();
  });
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button kind="primary" type="submit" isBusy={isBusy} autofocus={isMarked}>
        {verb}
      </Button>
    </>
  );
  return (
    <Dialog title={`${verb} ${address}?`} footer={footer} onSubmit={run} onClose={onClose}>
      {isMarked ? (
        <p>{afterUndrain(instance)}</p>
      ) : (
        <>
          <p>
            Consumers of <b>{service}</b> drop this instance at once. It stays drained, whatever its
            checks say, until you undrain it.
          </p>
          {health === "passing" && passingCount === 1 && (
            <Notice tone="warning">
              This is the last passing instance. Consumers will find no address.
            </Notice>
          )}
          <Field label="Reason" hint="A note for other operators.">
            <input
              autofocus
              maxLength={500}
              value={reason}
              onInput={(event) => setReason(event.currentTarget.value)}
            />
          </Field>
        </>
      )}
      <ProblemNotice problem={problem} />
    </Dialog>
  );
}

function afterUndrain({ health, failure }: InstanceDetails): string {
  if (health === "absent") return "An instance that registers at this address will get traffic.";
  if (failure !== undefined)
    return "Its check fails, so it gets traffic only when that passes again.";
  return "The instance gets traffic again at once.";
}
