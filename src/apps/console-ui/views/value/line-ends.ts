/**
 * CodeMirror takes CR and CRLF for line ends, and writes LF. With these extensions only LF ends a
 * line. A CR stays a character; before an LF, the cursor and deletions treat the two as one.
 */
import { EditorSelection, EditorState, type Extension, type Text } from "@codemirror/state";
import { Decoration, EditorView } from "@codemirror/view";

const isInCrlf = (doc: Text, at: number): boolean =>
  at > 0 && doc.sliceString(at - 1, at + 1) === "\r\n";

/** Typing at the end of a line must not get between its CR and its LF. */
const cursorBeforeCr = EditorState.transactionFilter.of((transaction) => {
  const { newDoc, newSelection } = transaction;
  const outside = (at: number) => (isInCrlf(newDoc, at) ? at - 1 : at);
  const { ranges, mainIndex } = newSelection;
  if (!ranges.some(({ from, to }) => isInCrlf(newDoc, from) || isInCrlf(newDoc, to)))
    return transaction;
  const moved = ranges.map(({ anchor, head }) =>
    EditorSelection.range(outside(anchor), outside(head)),
  );
  return [transaction, { selection: EditorSelection.create(moved, mainIndex), sequential: true }];
});

const crlfAsOne = EditorView.atomicRanges.of(({ state: { doc, selection } }) => {
  const line = doc.lineAt(selection.main.head);
  const ends = [line.from - 1, line.to].filter((at) => isInCrlf(doc, at));
  return Decoration.set(ends.map((at) => Decoration.mark({}).range(at - 1, at + 1)));
});

export const exactLineEnds: Extension = [
  EditorState.lineSeparator.of("\n"),
  cursorBeforeCr,
  crlfAsOne,
  // Windows puts CRLF on the clipboard, whatever was copied.
  EditorView.clipboardInputFilter.of((text) => text.replaceAll("\r\n", "\n")),
];
