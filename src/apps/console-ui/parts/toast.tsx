import type { ComponentChildren } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { useStore } from "../shell/store.ts";
import { UserStore } from "../shell/user-state.ts";
import { Icon } from "./icons.tsx";

interface Options {
  readonly tone?: "success" | "danger";
  /** A button, such as Undo. */
  readonly action?: { readonly title: string; readonly run: () => void };
}

type Toast = Options & { readonly id: number; readonly message: ComponentChildren };

const TOASTS_MAX = 3;
const SHOWN_MS = { remark: 4000, weighty: 10_000 };
const INPUTS = ["pointermove", "pointerdown", "keydown"];
const toasts = new UserStore<readonly Toast[]>(() => []);
let lastId = 0;

/**
 * Shows how an action has ended. The message disappears some seconds after the user's next input.
 */
export function toast(message: ComponentChildren, options: Options = {}): void {
  const id = ++lastId;
  toasts.set([...toasts.value, { ...options, id, message }].slice(-TOASTS_MAX));
}

function dismiss(id: number): void {
  toasts.set(toasts.value.filter((one) => one.id !== id));
}

export function Toasts() {
  return (
    <div class="toasts" role="status">
      {useStore(toasts).map((one) => (
        <Message key={one.id} {...one} />
      ))}
    </div>
  );
}

function Message({ id, message, tone = "success", action }: Toast) {
  const box = useRef<HTMLDivElement>(null);
  // A slow answer may arrive while the user is away, so the timer starts only at their next input.
  useEffect(() => {
    const listening = new AbortController();
    const { signal } = listening;
    let timer = 0;
    const start = () => {
      listening.abort();
      timer = setTimeout(end, action || tone === "danger" ? SHOWN_MS.weighty : SHOWN_MS.remark);
    };
    const end = () => (box.current?.matches(":hover, :focus-within") ? start() : dismiss(id));
    for (const input of INPUTS) addEventListener(input, start, { signal });
    return () => {
      listening.abort();
      clearTimeout(timer);
    };
  }, []);
  return (
    <div ref={box} class={`toast tone-${tone}`} onClick={() => dismiss(id)}>
      <Icon name={tone === "success" ? "check-circle" : "alert"} />
      <span class="grow">{message}</span>
      {action && (
        <button type="button" class="button button-plain button-small" onClick={action.run}>
          {action.title}
        </button>
      )}
    </div>
  );
}
