/** Masks values against onlookers. This is no access control: the page has received the value. */
import type { ComponentChildren, VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { bytesToText, holdsPassword, looksSecret } from "../../../common/base/index.ts";
import { Button } from "./button.tsx";
import { visibleText } from "./text.tsx";

export interface Secrecy {
  readonly isMasked: boolean;
  readonly show: () => void;
  /** The button that shows and hides the value; undefined if the value is no secret. */
  readonly toggle: VNode | undefined;
}

/** The versions of a value that one component shows; undefined where the key is missing. */
type Values = readonly (Uint8Array | string | undefined)[];

function hasPassword(value: Uint8Array | string = ""): boolean {
  return holdsPassword(typeof value === "string" ? value : bytesToText(value));
}

/** Whether one component masks the values of `name`. Another name is masked again. */
export function useSecrecy(name: Uint8Array | string, values: Values): Secrecy {
  const text = visibleText(name);
  const [shown, setShown] = useState<string | undefined>(undefined);
  const show = () => setShown(text);
  const isSecret = useMemo(() => looksSecret(name) || values.some(hasPassword), [text, ...values]);
  if (!isSecret) return { isMasked: false, show, toggle: undefined };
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
  readonly values: Values;
  readonly children: ComponentChildren;
}

/** A value within a line, masked if it looks like a secret. */
export function Secret({ name, values, children }: Props): VNode {
  const { isMasked, toggle } = useSecrecy(name, values);
  return (
    <>
      {isMasked ? <Mask /> : children}
      {toggle}
    </>
  );
}

/** As `Secret`, for a value or a diff of several lines. */
export function SecretBlock({ name, values, children }: Props): VNode {
  const { isMasked, toggle } = useSecrecy(name, values);
  return (
    <>
      {toggle && (
        <div class="secret-bar">
          {toggle}
          {isMasked && <Mask />}
          <span class="muted small">This looks like a secret.</span>
        </div>
      )}
      {!isMasked && children}
    </>
  );
}
