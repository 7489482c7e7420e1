/** CodeMirror, set up for stored values. It is loaded on demand. */
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { json } from "@codemirror/lang-json";
import { yaml } from "@codemirror/lang-yaml";
import { bracketMatching, HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { search, searchKeymap } from "@codemirror/search";
import {
  EditorView,
  highlightActiveLineGutter,
  highlightSpecialChars,
  highlightTrailingWhitespace,
  keymap,
  lineNumbers,
  ViewPlugin,
} from "@codemirror/view";
import { tags } from "@lezer/highlight";
import { visibleText } from "../../parts/text.tsx";
import { exactLineEnds } from "./line-ends.ts";
import type { Language } from "./syntax.ts";

export interface EditorOptions {
  readonly text: string;
  readonly language: Language;
  readonly onChange: (text: string) => void;
  /** For Ctrl+S and Ctrl+Enter. */
  readonly onSave: () => void;
}

const LANGUAGES = { json, yaml, text: () => [] };

/**
 * The editor lives in a shadow root. There CodeMirror builds its styles with the CSS object model,
 * which the Content Security Policy allows. In the document itself it would add a `style` element.
 */
export function openEditor(host: HTMLElement, options: EditorOptions): EditorView {
  const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
  // Key presses must not leave the shadow root. Outside it, they do not seem to come from a text
  // field, and would trigger the page's shortcuts.
  root.addEventListener("keydown", keepInside);
  const save = () => (options.onSave(), true);
  return new EditorView({
    root,
    parent: root,
    doc: options.text,
    extensions: [
      exactLineEnds,
      escapes,
      cursorInView,
      highlightTrailingWhitespace(),
      LANGUAGES[options.language](),
      syntaxHighlighting(colors),
      theme,
      lineNumbers(),
      highlightActiveLineGutter(),
      bracketMatching(),
      history(),
      search({ top: true }),
      keymap.of(["Mod-s", "Mod-Enter"].map((key) => ({ key, run: save }))),
      keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap]),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Value", tabindex: "0" }),
      EditorView.updateListener.of(({ docChanged, state }) => {
        if (docChanged) options.onChange(state.doc.toString());
      }),
    ],
  });
}

/** A notice that appears beside the editor takes some of its height, and so may hide the cursor. */
const cursorInView = ViewPlugin.define((view) => {
  const observer = new ResizeObserver(() => {
    if (!view.hasFocus) return;
    view.dispatch({ effects: EditorView.scrollIntoView(view.state.selection.main.head) });
  });
  observer.observe(view.scrollDOM);
  return { destroy: () => observer.disconnect() };
});

const keepInside = (event: Event): void => event.stopPropagation();

/**
 * Shows control and other invisible characters as escapes. The characters themselves stay out of
 * the DOM, where a browser might drop or replace them.
 */
const escapes = highlightSpecialChars({
  specialChars: /(?![\t\n])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\ufffc\uffff]/gu,
  render: (code) => {
    const textContent = visibleText(String.fromCodePoint(code));
    return Object.assign(document.createElement("span"), { className: "escape", textContent });
  },
});

const colors = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--syntax-name)" },
  { tag: tags.string, color: "var(--syntax-string)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--syntax-literal)" },
  { tag: tags.comment, color: "var(--text-muted)" },
]);

const control = {
  border: "1px solid var(--border-strong)",
  borderRadius: "4px",
  background: "var(--surface)",
  color: "inherit",
  font: "inherit",
};

const theme = EditorView.theme({
  "&": { height: "100%", fontSize: "var(--size-mono)" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { fontFamily: "var(--font-mono)", lineHeight: "1.65" },
  ".cm-content": { padding: "8px 0", caretColor: "var(--text) !important" },
  ".cm-line": { padding: "0 12px" },
  ".cm-gutters": { border: "none", background: "none", color: "var(--text-muted)" },
  ".cm-lineNumbers .cm-gutterElement": { minWidth: "5ch", padding: "0" },
  ".cm-activeLineGutter": { background: "none", color: "var(--text)" },
  ".cm-panels": {
    borderColor: "var(--border)",
    background: "var(--surface-sunken)",
    color: "inherit",
  },
  ".cm-search": { fontFamily: "var(--font)", "& [name=close]": { color: "inherit" } },
  ".cm-textfield": control,
  ".cm-button": control,
  ".cm-searchMatch": { background: "var(--warning-soft)", outline: "1px solid var(--warning)" },
  ".cm-trailingSpace": {
    background: "var(--blanks)",
    borderRadius: "3px",
  },
  ".escape": {
    margin: "0 1px",
    padding: "0 2px",
    borderRadius: "3px",
    background: "var(--warning-soft)",
    color: "var(--warning)",
  },
});
