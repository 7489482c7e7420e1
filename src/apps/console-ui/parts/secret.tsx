/** Masks values against onlookers. This is no access control: the page has received the value. */
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { Button } from "./button.tsx";
import { looksSecret } from "./secret-names.ts";
import { visibleText } from "./text.tsx";

export interface Secrecy {
  readonly isMasked: boolean;
  readonly show: () => void;
  /** The button that shows and hides the value; undefined if the value is no secret. */
  readonly toggle: VNode | undefined;
}

/** Whether one component masks the value of `name`. Another name is masked again. */
export function useSecrecy(name: Uint8Array | string): Secrecy {
  const text = visibleText(name);
  const [shown, setShown] = useState<string | undefined>(undefined);
  const show = () => setShown(text);
  if (!looksSecret(name)) return { isMasked: false, show, toggle: undefined };
  const isMasked = shown !== text;
  const toggle = (
    <Button
      kind="quiet"
      isSmall
      icon={isMasked ? "eye" : "eye-off"}
      label={`${isMasked ? "Show" : "Hide"} the value of ${text}`}
      onClick={isMasked ? show : () => setShown(undefined)}
    />
  );
  return { isMasked, show, toggle };
}

/** The number of dots is fixed, so that it does not tell the length of the value. */
export function Mask(): VNode {
  return (
    <span class="mask" role="img" aria-label="masked value">
      ••••••••
    </span>
  );
}

interface Props {
  readonly name: Uint8Array | string;
  readonly children: ComponentChildren;
}

/** A value within a line, masked if its name looks like that of a secret. */
export function Secret({ name, children }: Props): VNode {
  const { isMasked, toggle } = useSecrecy(name);
  return (
    <>
      {isMasked ? <Mask /> : children}
      {toggle}
    </>
  );
}

/** As `Secret`, for a value or a diff of several lines. */
export function SecretBlock({ name, children }: Props): VNode {
  const { isMasked, toggle } = useSecrecy(name);
  return (
    <>
      {toggle && (
        <div class="secret-bar">
          {toggle}
          {isMasked && <Mask />}
          <span class="muted small">The name suggests a secret.</span>
        </div>
      )}
      {!isMasked && children}
    </>
  );
}
