/** One transaction on the timeline. */
import { counted } from "../../../../common/base/index.ts";
import { Badge, CHANGE_TONES } from "../../parts/badge.tsx";
import { Button, LinkButton } from "../../parts/button.tsx";
import { Icon } from "../../parts/icons.tsx";
import { Text } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";
import { href, keyOf } from "../../shell/bytes.ts";
import { useRoute } from "../../shell/router.ts";
import { type ChangeJson, type Entry, kindOf } from "./entries.ts";
import { KeyChange, More, treeAt } from "./key-change.tsx";
import type { Rollback } from "./rollback.tsx";
import { type Scope, scopeOfKeys } from "./scope.ts";

export interface Controls {
  readonly scope: Scope;
  /** The revisions that are chosen for a comparison. */
  readonly picked: readonly number[];
  readonly onPick: (revision: number) => void;
  /** Undefined in a console that only reads. */
  readonly onRollback: ((rollback: Rollback) => void) | undefined;
}

const KEYS_SHOWN = 4;
const ICONS = { added: "plus", changed: "edit", deleted: "trash" } as const;
const LEASE_ENDS: Readonly<Record<string, string>> = {
  "lease-expired": "expired",
  "lease-revoked": "was revoked",
};

interface Props {
  readonly entry: Entry;
  /** Of the deployment that has made this change. */
  readonly note: string | undefined;
  readonly compactRevision: number;
  readonly controls: Controls;
}

export function TimelineEntry({ entry, note, compactRevision, controls }: Props) {
  const { revision, time, cause = "request", changes, isCut } = entry;
  const { scope, onRollback } = controls;
  const mayUndo = onRollback !== undefined && revision > compactRevision && !(cause in LEASE_ENDS);
  const undo = (some: readonly ChangeJson[], isWhole: boolean) => {
    const narrowest = isWhole ? scopeOfKeys(some.map(keyOf)) : scope;
    onRollback!({ scope: narrowest, to: revision - 1, isUndo: true });
  };
  const row = (change: ChangeJson, at: number) => (
    <KeyChange
      key={at}
      kind={kindOf(change)}
      name={keyOf(change)}
      before={change.previous}
      after={change.type === "put" ? change : undefined}
    >
      {kindOf(change) !== "added" && !change.previous && <Badge>earlier value compacted</Badge>}
      {mayUndo && changes.length > 1 && (
        <Button kind="quiet" isSmall icon="undo" onClick={() => undo([change], true)}>
          Undo this key
        </Button>
      )}
    </KeyChange>
  );
  return (
    <article class="entry" aria-label={`Revision ${revision}`}>
      <Mark entry={entry} />
      <div class="entry-head">
        <p class="entry-title">
          <Headline entry={entry} />{" "}
          <span class="muted">
            {time && (
              <>
                <Time value={time} /> ·{" "}
              </>
            )}
            <span class="number">revision {revision}</span>
          </span>
        </p>
        {revision >= compactRevision && <PointActions revision={revision} controls={controls} />}
        {mayUndo && (
          <Button isSmall icon="undo" onClick={() => undo(changes, !isCut)}>
            Undo this {cause === "rollback" ? "rollback" : "change"}
          </Button>
        )}
      </div>
      <div class="entry-body">
        {note && <Note text={note} />}
        {changes.slice(0, KEYS_SHOWN).map(row)}
        {isCut ? (
          <LinkButton
            class="history-more"
            icon="diff"
            href={href("/history", { ...scope, from: revision - 1, to: revision })}
          >
            Show all its keys
          </LinkButton>
        ) : (
          changes.length > KEYS_SHOWN && (
            <More title={`Show ${counted(changes.length - KEYS_SHOWN, "more key")}`}>
              {changes.slice(KEYS_SHOWN).map(row)}
            </More>
          )
        )}
      </div>
    </article>
  );
}

function Note({ text }: { text: string }) {
  return (
    <p>
      <span class="muted">Deployed with the note</span> <Text class="mono" value={text} />
    </p>
  );
}

/** The buttons for the state after a revision: compare it, browse it, or roll back to it. */
function PointActions({ revision, controls }: { revision: number; controls: Controls }) {
  const { scope, picked, onPick, onRollback } = controls;
  return (
    <div class="entry-actions">
      <Button
        kind="quiet"
        isSmall
        icon="diff"
        aria-pressed={picked.includes(revision)}
        onClick={() => onPick(revision)}
      >
        Compare
      </Button>
      <LinkButton kind="quiet" isSmall icon="folder" href={treeAt(scope, revision)}>
        Keys then
      </LinkButton>
      {onRollback && (
        <Button
          kind="quiet"
          isSmall
          icon="history"
          onClick={() => onRollback({ scope, to: revision })}
        >
          Roll back to here
        </Button>
      )}
    </div>
  );
}

function verbOf({ changes }: Entry): ReturnType<typeof kindOf> {
  const kind = kindOf(changes[0]!);
  return changes.every((change) => kindOf(change) === kind) ? kind : "changed";
}

function Mark({ entry }: { entry: Entry }) {
  const { cause = "request" } = entry;
  if (cause === "rollback")
    return (
      <span class="entry-mark tone-warning">
        <Icon name="undo" />
      </span>
    );
  if (cause in LEASE_ENDS)
    return (
      <span class="entry-mark tone-neutral">
        <Icon name="timer" />
      </span>
    );
  const verb = verbOf(entry);
  return (
    <span class={`entry-mark tone-${CHANGE_TONES[verb]}`}>
      <Icon name={ICONS[verb]} />
    </span>
  );
}

function Headline({ entry }: { entry: Entry }) {
  const { author, cause = "request", changes, isCut } = entry;
  const route = useRoute();
  const keys = `${isCut ? "at least " : ""}${counted(changes.length, "key")}`;
  const who = author !== undefined && (
    <a class="entry-author" href={route.with({ by: author })} title="Only the changes of this user">
      <Text value={author} charactersMax={100} />
    </a>
  );
  if (cause in LEASE_ENDS) {
    return (
      <span>
        A lease {LEASE_ENDS[cause]}
        {who && cause === "lease-revoked" && <> by {who}</>}, with {keys}
      </span>
    );
  }
  const verb = cause === "rollback" ? "rolled back" : verbOf(entry);
  return who ? (
    <span>
      {who} {verb} {keys}
    </span>
  ) : (
    <span>
      {keys} {verb}
    </span>
  );
}
