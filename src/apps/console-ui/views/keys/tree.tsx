/**
 * The container of the rows, with the keyboard controls of the ARIA pattern "tree view". The focus
 * stays on the container and a cursor moves, because a row can disappear at any time.
 */
import type { ComponentChildren, RefObject } from "preact";
import { useLayoutEffect } from "preact/hooks";

const PAGE_ROWS = 15;

interface Props {
  readonly frame: RefObject<HTMLDivElement | null>;
  /** Called for Backspace, and for the left arrow key at the top level. */
  readonly onUp: () => void;
  readonly children: ComponentChildren;
}

export function Tree({ frame, onUp, children }: Props) {
  useLayoutEffect(() => {
    const observer = new MutationObserver(() => settle(frame.current!));
    observer.observe(frame.current!, { childList: true, subtree: true });
    settle(frame.current!);
    return () => observer.disconnect();
  }, []);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.target !== frame.current || event.altKey || event.ctrlKey || event.metaKey) return;
    const act = actions(frame.current!, onUp)[event.key];
    if (act === undefined) return;
    event.preventDefault();
    act();
  };
  const onFocusIn = ({ target }: FocusEvent) => {
    if (!(target as Element).matches(".tree-row")) return;
    point(frame.current!, target as HTMLElement);
    frame.current!.focus();
  };
  return (
    <div
      ref={frame}
      class="tree"
      aria-label="Keys"
      tabIndex={0}
      onKeyDown={onKeyDown}
      onFocusIn={onFocusIn}
    >
      {children}
    </div>
  );
}

const rowsOf = (frame: HTMLElement) => [...frame.querySelectorAll<HTMLElement>(".tree-row")];
const cursorOf = (frame: HTMLElement) => frame.querySelector<HTMLElement>("[data-cursor]");

/**
 * Updates the role and the cursor after rows were added or removed. Without rows, the container
 * holds a message and is not a tree.
 */
function settle(frame: HTMLElement): void {
  const first = frame.querySelector<HTMLElement>(".tree-row");
  frame.role = first === null ? "group" : "tree";
  if (first === null) return frame.removeAttribute("aria-activedescendant");
  const chosen = frame.querySelector<HTMLElement>('[aria-selected="true"]');
  const cursor = cursorOf(frame);
  // After a link to a key, the selected row arrives later than the rows of its folders.
  const isNew = chosen !== null && frame.dataset["chosen"] !== chosen.id;
  frame.dataset["chosen"] = chosen?.id ?? "";
  if (isNew && (cursor === null || document.activeElement !== frame)) move(frame, chosen);
  else if (cursor === null) point(frame, first);
}

function point(frame: HTMLElement, row: HTMLElement): void {
  cursorOf(frame)?.removeAttribute("data-cursor");
  row.setAttribute("data-cursor", "");
  frame.setAttribute("aria-activedescendant", row.id);
}

function move(frame: HTMLElement, row: HTMLElement | undefined): void {
  if (row === undefined) return;
  point(frame, row);
  row.scrollIntoView({ block: "nearest" });
}

function actions(frame: HTMLElement, onUp: () => void): Partial<Record<string, () => void>> {
  const rows = rowsOf(frame);
  const row = cursorOf(frame);
  if (row === null) return { ArrowLeft: onUp, Backspace: onUp };
  const at = rows.indexOf(row);
  const by = (step: number) => () =>
    move(frame, rows[Math.max(0, Math.min(at + step, rows.length - 1))]);
  const toggle = () => row.querySelector<HTMLElement>(".tree-twist")!.click();
  const parent = rows.slice(0, at).findLast((one) => Number(one.ariaLevel) < Number(row.ariaLevel));
  const leave = parent === undefined ? onUp : () => move(frame, parent);
  return {
    ArrowDown: by(1),
    ArrowUp: by(-1),
    PageDown: by(PAGE_ROWS),
    PageUp: by(-PAGE_ROWS),
    End: by(rows.length),
    Home: by(-rows.length),
    ArrowRight: row.ariaExpanded === "false" ? toggle : by(row.ariaExpanded === "true" ? 1 : 0),
    ArrowLeft: row.ariaExpanded === "true" ? toggle : leave,
    Backspace: onUp,
    Enter: () => row.click(),
    " ": toggle,
  };
}
