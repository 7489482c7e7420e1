/** A value for reading, in the forms that fit it. A long one is shown part by part. */
import { useMemo, useState } from "preact/hooks";
import { bytesToAnyText, hexDump, indentJson, isJson } from "../../../../common/base/index.ts";
import { Badge } from "../../parts/badge.tsx";
import { Button, CopyButton } from "../../parts/button.tsx";
import { wholeAt } from "../../parts/diff-rows.ts";
import { SecretBlock } from "../../parts/secret.tsx";
import { Loaded } from "../../parts/states.tsx";
import { Tabs } from "../../parts/tabs.tsx";
import { Text, trailingBlanksOf } from "../../parts/text.tsx";
import { saveFile, useLoad } from "../../shell/api.ts";
import { textDraft } from "./draft.ts";
import { type Language, languageOf, tokensOf, YAML_CHARACTERS_MAX } from "./syntax.ts";

type Form = Language | "hex";

const TITLES: Readonly<Record<Form, string>> = {
  json: "JSON",
  yaml: "YAML",
  text: "Text",
  hex: "Hex",
};
const PART = { characters: 50_000, lines: 1000, bytes: 4096 };

interface Props {
  /** The key, as a text. */
  readonly name: string;
  readonly value: Uint8Array;
  readonly prefersHex: boolean;
}

export function Viewer({ name, value, prefersHex }: Props) {
  const { text, notation, language, forms } = useMemo(() => {
    const draft = textDraft(value);
    const found = languageOf(name, draft.text);
    return { ...draft, language: found, forms: formsOf(draft.text, found) };
  }, [name, value]);
  const [chosen, choose] = useState<Form | undefined>(undefined);
  const form = chosen && forms.includes(chosen) ? chosen : prefersHex ? "hex" : forms[0]!;
  const indented = useMemo(() => (form === "json" ? indentJson(text) : text), [form, text]);
  const download = () => saveFile(new Blob([value as BlobPart]), name.split("/").at(-1) || "value");
  return (
    <div class="value-frame">
      <div class="value-bar">
        <Tabs
          label="Show as"
          tabs={forms.map((id) => ({ id, title: TITLES[id] }))}
          selected={form}
          onSelect={choose}
        />
        <span class="grow" />
        {notation === "crlf" && <Badge title="All lines end with CR and LF">CRLF</Badge>}
        {text.isWellFormed() ? (
          <CopyButton text={bytesToAnyText(value)} label="Copy the value" />
        ) : (
          <Badge tone="warning">not UTF-8</Badge>
        )}
        <Button
          kind="quiet"
          isSmall
          icon="download"
          label="Download the value"
          onClick={download}
        />
      </div>
      <SecretBlock name={name} values={[text]}>
        <div
          key={form}
          class="value-content"
          role="tabpanel"
          aria-label={TITLES[form]}
          tabIndex={0}
        >
          {value.length === 0 ? (
            <p class="value-more muted">The value is empty.</p>
          ) : form === "hex" ? (
            <Dump value={value} />
          ) : form === "yaml" && language === "json" ? (
            <JsonAsYaml json={text} />
          ) : (
            <Lines text={indented} language={form} showsEnd={form === "text"} />
          )}
        </div>
      </SecretBlock>
    </div>
  );
}

/** The forms in which a text can be shown, the best one first. */
function formsOf(text: string, language: Language): Form[] {
  if (language === "yaml") return ["yaml", "text", "hex"];
  if (language === "text" || !isJson(text)) return ["text", "hex"];
  return text.length > YAML_CHARACTERS_MAX
    ? ["json", "text", "hex"]
    : ["json", "yaml", "text", "hex"];
}

interface LinesProps {
  readonly text: string;
  readonly language: Language;
  /**
   * If true, a value of one line gets a visible `\n` if it ends with a line feed. After a password
   * or a number, that line feed is often a mistake.
   */
  readonly showsEnd?: boolean;
}

export function Lines({ text, language, showsEnd = false }: LinesProps) {
  const [parts, setParts] = useState(1);
  const body = text.replace(/\n$/, "");
  const lines = body
    .slice(0, wholeAt(body, parts * PART.characters, 1))
    .split("\n", parts * PART.lines);
  const hasHiddenEnd = showsEnd && lines[0] === body && body !== text;
  return (
    <>
      {lines.map((line, at) => (
        <div key={at} class="value-line">
          <span>
            <Line line={line} language={language} />
            {hasHiddenEnd && <span class="escape">\n</span>}
            {line === "" && <br />}
          </span>
        </div>
      ))}
      {lines.join("\n").length < body.length && <More onClick={() => setParts(2 * parts)} />}
    </>
  );
}

function Line({ line, language }: { line: string; language: Language }) {
  const tokens = tokensOf(line, language);
  const blanks = trailingBlanksOf(tokens.map(({ text }) => text));
  return (
    <>
      {tokens.map((token, at) => (
        <Text
          key={at}
          class={token.kind ? `syntax-${token.kind}` : ""}
          value={token.text}
          isMultiline
          blanksFrom={blanks[at]!}
          charactersMax={line.length}
        />
      ))}
    </>
  );
}

function Dump({ value }: { value: Uint8Array }) {
  const [length, setLength] = useState(PART.bytes);
  return (
    <>
      <pre class="value-dump">{hexDump(value.subarray(0, length)).join("\n")}</pre>
      {length < value.length && <More onClick={() => setLength(2 * length)} />}
    </>
  );
}

function JsonAsYaml({ json }: { json: string }) {
  const load = useLoad(async () => (await import("./parsers.ts")).jsonAsYaml(json), [json]);
  return <Loaded load={load}>{(text) => <Lines text={text} language="yaml" />}</Loaded>;
}

function More({ onClick }: { onClick: () => void }) {
  return (
    <div class="value-more">
      <Button isSmall icon="chevron-down" onClick={onClick}>
        Show more
      </Button>
    </div>
  );
}
