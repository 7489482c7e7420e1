import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { Button } from "./button.tsx";

interface Props {
  readonly title: ComponentChildren;
  /** Called for Escape and the close button. The dialog is open for as long as it is rendered. */
  readonly onClose: () => void;
  /** Called for Enter in a field, and for a button with `type="submit"`. */
  readonly onSubmit?: () => void;
  /** Buttons, the main one last. */
  readonly footer?: ComponentChildren;
  readonly isWide?: boolean;
  readonly children: ComponentChildren;
}

/** A modal dialog. The focus goes to the field with `autofocus`, and back when the dialog closes. */
export function Dialog({ title, onClose, onSubmit, footer, isWide = false, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  useLayoutEffect(() => {
    const element = dialog.current!;
    element.showModal();
    return () => element.close();
  }, []);
  const instead = (act?: () => void) => (event: Event) => {
    // A file input inside the dialog also fires `cancel`, which must be ignored.
    if (event.target !== event.currentTarget) return;
    event.preventDefault();
    act?.();
  };
  return (
    <dialog
      ref={dialog}
      class={isWide ? "dialog dialog-wide" : "dialog"}
      aria-labelledby={titleId}
      onCancel={instead(onClose)}
      // A browser closes the dialog at a repeated Escape even if the page prevents it, so reopen
      // it.
      onClose={() => dialog.current?.showModal()}
    >
      <form onSubmit={instead(onSubmit)}>
        <h2 id={titleId}>{title}</h2>
        <div class="dialog-body stack">{children}</div>
        {footer && <div class="dialog-footer">{footer}</div>}
        <Button class="dialog-close" kind="quiet" icon="close" label="Close" onClick={onClose} />
      </form>
    </dialog>
  );
}
