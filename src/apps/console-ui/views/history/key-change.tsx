/** The display of one key's change, shared by the timeline, comparisons and previews. */
import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { Badge, CHANGE_TONES } from "../../parts/badge.tsx";
import { Button } from "../../parts/button.tsx";
import { Diff } from "../../parts/diff.tsx";
import { Text } from "../../parts/text.tsx";
import { href, type PairJson, type ValueJson, valueOf } from "../../shell/bytes.ts";
import type { Scope } from "./scope.ts";
import "./history.css";

interface Props {
  readonly kind: keyof typeof CHANGE_TONES;
  readonly name: Uint8Array;
  readonly before: Partial<PairJson> | undefined;
  readonly after: Partial<PairJson> | undefined;
  /** The badge's text, instead of the kind. */
  readonly label?: string;
  /** Badges or buttons to show at the right of the key. */
  readonly children?: ComponentChildren;
}

export function KeyChange({ kind, name, before, after, label = kind, children }: Props) {
  // Memoized, because `Diff` computes the diff again whenever it gets new arrays.
  const [old, now] = useMemo(
    () => [before, after].map((pair) => pair && valueOf(pair)),
    [before, after],
  );
  return (
    <div class="key-change">
      <div class="key-change-head">
        <Badge tone={CHANGE_TONES[kind]}>{label}</Badge>
        <a class="mono grow" href={href("/history", { key: name })} title="The history of this key">
          <Text value={name} charactersMax={300} />
        </a>
        {children}
      </div>
      {hasSameValue(before, after) ? (
        <p class="key-change-note muted">
          {before!.lease === after!.lease
            ? "It was written again with the same value."
            : "The value is the same, but the lease differs."}
        </p>
      ) : (
        <Diff name={name} before={old} after={now} />
      )}
    </div>
  );
}

export function hasSameValue(before: ValueJson | undefined, after: ValueJson | undefined): boolean {
  if (before === undefined || after === undefined) return false;
  return before.value === after.value && before.valueBase64 === after.valueBase64;
}

/** A button that is replaced by its children once it is pressed. */
export function More({ title, children }: { title: string; children: ComponentChildren }) {
  const [isShown, setShown] = useState(false);
  if (isShown) return <>{children}</>;
  return (
    <Button class="history-more" icon="chevron-down" onClick={() => setShown(true)}>
      {title}
    </Button>
  );
}

export function ScopeName({ scope: { key, prefix } }: { scope: Scope }) {
  if (prefix?.length === 0) return <>all keys</>;
  return (
    <>
      {prefix && "the keys under "}
      <Text class="mono" value={key ?? prefix} charactersMax={200} />
    </>
  );
}

/** The URL of the Keys view as of a revision. */
export function treeAt({ key, prefix }: Scope, rev: number): string {
  const path = key ?? prefix;
  return href("/keys", { prefix: path.subarray(0, path.lastIndexOf(0x2f) + 1), key, rev });
}
