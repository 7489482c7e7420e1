import type { ComponentChildren } from "preact";
import { Store, useStore } from "../shell/store.ts";
import { Icon } from "./icons.tsx";

interface Options {
  readonly tone?: "success" | "danger";
  /** A button, such as Undo. */
  readonly action?: { readonly title: string; readonly run: () => void };
}

type Toast = Options & { readonly id: number; readonly message: ComponentChildren };

const TOASTS_MAX = 3;
const toasts = new Store<readonly Toast[]>([]);
let lastId = 0;

/** Says for some seconds how an action has ended. */
export function toast(message: ComponentChildren, options: Options = {}): void {
  const id = ++lastId;
  toasts.set([...toasts.value, { ...options, id, message }].slice(-TOASTS_MAX));
  setTimeout(() => dismiss(id), options.action || options.tone === "danger" ? 10_000 : 4000);
}

function dismiss(id: number): void {
  toasts.set(toasts.value.filter((one) => one.id !== id));
}

export function Toasts() {
  return (
    <div class="toasts" role="status">
      {useStore(toasts).map(({ id, message, tone = "success", action }) => (
        <div key={id} class={`toast tone-${tone}`} onClick={() => dismiss(id)}>
          <Icon name={tone === "success" ? "check-circle" : "alert"} />
          <span class="grow">{message}</span>
          {action && (
            <button type="button" class="button button-plain button-small" onClick={action.run}>
              {action.title}
            </button>
          )}
        </div>
      ))}
    </div>
  );
}
