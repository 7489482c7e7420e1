import { useLayoutEffect, useRef } from "preact/hooks";
import { Failure, Loading } from "../../parts/states.tsx";
import { useLoad } from "../../shell/api.ts";
import type { EditorOptions } from "./code-mirror.ts";

interface Props extends EditorOptions {
  readonly takesFocus?: boolean;
}

/**
 * The editor is created anew if the language changes, or if `text` is not what it last reported.
 */
export function Editor(props: Props) {
  const { data: code, problem } = useLoad(() => import("./code-mirror.ts"), []);
  const host = useRef<HTMLDivElement>(null);
  const latest = useRef(props);
  latest.current = props;
  const shown = useRef({ text: props.text, starts: 0 }).current;
  if (props.text !== shown.text)
    Object.assign(shown, { text: props.text, starts: shown.starts + 1 });
  useLayoutEffect(() => {
    const view = code?.openEditor(host.current!, {
      ...props,
      onChange: (text) => latest.current.onChange((shown.text = text)),
      onSave: () => latest.current.onSave(),
    });
    if (props.takesFocus) view?.focus();
    return () => view?.destroy();
  }, [code, shown.starts, props.language]);
  if (problem !== undefined) return <Failure problem={problem} onRetry={() => location.reload()} />;
  return code ? (
    <div key="editor" ref={host} class="value-editor" />
  ) : (
    <div class="value-editor">
      <Loading />
    </div>
  );
}

/**
 * For the field of a name above an editor. Enter moves on to the editor, where it would otherwise
 * submit the form before the value is typed.
 */
export function enterGoesToEditor(event: KeyboardEvent): void {
  if (event.key !== "Enter" || event.isComposing) return;
  event.preventDefault();
  const host = (event.currentTarget as HTMLInputElement).form!.querySelector(".value-editor")!;
  host.shadowRoot?.querySelector<HTMLElement>("[contenteditable]")!.focus();
}
