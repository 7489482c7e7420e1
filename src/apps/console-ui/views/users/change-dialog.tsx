/** Each change of users and roles goes through this dialog, which warns of a lock-out. */
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { AuthChange, AuthJson } from "../../../console/api/users-types.ts";
import { Button } from "../../parts/button.tsx";
import { Dialog } from "../../parts/dialog.tsx";
import type { IconName } from "../../parts/icons.tsx";
import { Notice, ProblemNotice } from "../../parts/states.tsx";
import { getJson, type Load, send, useAction, usePoll } from "../../shell/api.ts";
import { useDraft } from "../../shell/drafts.ts";
import { navigate } from "../../shell/router.ts";
import { useSession } from "../../shell/session.ts";
import { Store } from "../../shell/store.ts";
import { lockoutOf } from "./lockout.ts";
import "./users.css";

/** No watch reports the changes of users and roles that others make. */
const POLL_MS = 3000;

const changeCount = new Store(0);

/** Polls the JSON at `url`. After a change of users or roles from this tab, it loads at once. */
export function useAuthLoad<T>(url: string): Load<T> {
  const load = usePoll((signal) => getJson<T>(url, {}, signal), [url], POLL_MS);
  useEffect(() => changeCount.listen(load.reload), []);
  return load;
}

export const useAuthStatus = (): Load<AuthJson> => useAuthLoad("/api/auth");

/** Whether the cluster lets the person see and change all users. */
export const useMayManage = (): boolean => useAuthStatus().data?.mayManage === true;

interface Props {
  readonly title: ComponentChildren;
  /** The text of the button that makes the change. */
  readonly verb: string;
  readonly change: AuthChange;
  readonly isDangerous?: boolean;
  /** The fields do not describe a change yet. */
  readonly isIncomplete?: boolean;
  /** The page to show afterwards. */
  readonly next?: string;
  readonly onClose: () => void;
  readonly children?: ComponentChildren;
}

export function ChangeDialog({
  title,
  verb,
  change,
  isDangerous,
  isIncomplete,
  next,
  onClose,
  children,
}: Props) {
  const { user, isTeam } = useSession();
  // Until the status is loaded, assume that authentication is on, so that lock-outs are warned of.
  const isEnabled = useAuthStatus().data?.isEnabled ?? true;
  const lockout = lockoutOf(change, { isEnabled, user, isTeam });
  const [isUnderstood, setUnderstood] = useState(false);
  const isReady = !isIncomplete && (lockout === undefined || isUnderstood);
  const make = useAction(async () => {
    // Reload after a failure too: a change whose answer was lost may have been applied.
    await send("POST", "/api/auth", { body: change }).finally(() =>
      changeCount.set(changeCount.value + 1),
    );
    onClose();
    if (next !== undefined) navigate(next);
  });
  const footer = (
    <>
      <Button onClick={onClose}>Cancel</Button>
      <Button
        type="submit"
        kind={isDangerous || lockout ? "danger" : "primary"}
        disabled={!isReady}
        isBusy={make.isBusy}
      >
        {verb}
      </Button>
    </>
  );
  return (
    <Dialog title={title} onClose={onClose} onSubmit={() => isReady && make.run()} footer={footer}>
      {children}
      {lockout && (
        <>
          <Notice tone="warning">{lockout}</Notice>
          <label class="row">
            <input
              type="checkbox"
              checked={isUnderstood}
              onChange={(event) => setUnderstood(event.currentTarget.checked)}
            />
            I understand
          </label>
        </>
      )}
      <ProblemNotice problem={make.problem} />
    </Dialog>
  );
}

interface OpenerProps {
  readonly kind?: "plain" | "primary" | "quiet";
  readonly icon?: IconName;
  readonly label?: string;
  readonly isSmall?: boolean;
  /** The name of a draft, for a dialog that opens again with its text after a new sign-in. */
  readonly draft?: string;
  readonly dialog: (onClose: () => void) => ComponentChildren;
  readonly children?: ComponentChildren;
}

/** A button that opens a dialog. Renders nothing in a read-only console. */
export function Opener({ draft, dialog, ...look }: OpenerProps) {
  const [isOpen, setOpen] = useDraft(draft, false);
  if (useSession().isReadOnly) return null;
  return (
    <>
      <Button {...look} onClick={() => setOpen(true)} />
      {isOpen && dialog(() => setOpen(false))}
    </>
  );
}
