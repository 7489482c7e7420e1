import type { ComponentChildren } from "preact";

interface Props {
  readonly label: string;
  readonly hint?: ComponentChildren;
  /** An error message. While there is one, it is shown instead of the hint. */
  readonly error?: ComponentChildren;
  /** One plain `input`, `select` or `textarea`. */
  readonly children: ComponentChildren;
}

export function Field({ label, hint, error, children }: Props) {
  return (
    <div class="field">
      <label>
        <span>{label}</span>
        {children}
      </label>
      {error ? (
        <p class="field-error" role="alert">
          {error}
        </p>
      ) : (
        hint && <p class="muted">{hint}</p>
      )}
    </div>
  );
}
