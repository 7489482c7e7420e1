import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { anyTextToBytes, bytesToAnyText, bytesToKey } from "../../../../common/base/index.ts";
import { Field } from "../../parts/field.tsx";
import { Text, visibleText } from "../../parts/text.tsx";
import { useDraft } from "../../shell/drafts.ts";

export interface TypedKey {
  readonly typed: string;
  readonly setTyped: (text: string) => void;
  /** The key as a text, and as bytes. */
  readonly name: string;
  readonly key: Uint8Array;
  /** Whether the field holds a key that is not empty, and differs from the initial one. */
  readonly isReady: boolean;
}

/**
 * The state of a key field whose initial value is `start`. Invisible bytes are shown as escapes.
 * `purpose` tells the field's draft from those of other fields.
 */
export function useTypedKey(purpose: string, start: Uint8Array): TypedKey {
  const [typed, setTyped] = useDraft(`${purpose} ${bytesToKey(start)}`, visibleText(start));
  let [name, rest] = ["", typed];
  // The unchanged beginning is taken from `start` itself, so a literal backslash in it stays one.
  for (const character of bytesToAnyText(start)) {
    const shown = visibleText(character);
    if (!rest.startsWith(shown)) break;
    [name, rest] = [name + character, rest.slice(shown.length)];
  }
  // In the rest, an escape that `start` had is converted back to its bytes.
  for (const character of new Set(bytesToAnyText(start).slice(name.length)))
    rest = rest.replaceAll(visibleText(character), character);
  name += rest;
  const isReady = name !== "" && name !== bytesToAnyText(start);
  return { typed, setTyped, name, key: anyTextToBytes(name), isReady };
}

interface Props {
  readonly label: string;
  readonly state: TypedKey;
  readonly error?: ComponentChildren;
  readonly onKeyDown?: (event: KeyboardEvent) => void;
}

export function KeyField({ label, state: { typed, setTyped, name }, error, onKeyDown }: Props) {
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => field.current!.setSelectionRange(typed.length, typed.length), []);
  const hint =
    name === name.trim() ? (
      "Slashes make folders."
    ) : (
      <>
        The key begins or ends with a space: <Text class="mono" value={name} />
      </>
    );
  return (
    <Field label={label} hint={hint} error={error}>
      <input
        ref={field}
        class="mono"
        autofocus
        autocomplete="off"
        spellcheck={false}
        value={typed}
        onInput={(event) => setTyped(event.currentTarget.value)}
        onKeyDown={onKeyDown}
      />
    </Field>
  );
}
