/**
 * Finds the values that are plainly no settings file, although their key is named like one. Many of
 * them parse, so no policy refuses them: the name of a file is a valid string of YAML.
 */
import { bytesToAnyText, encodingOf } from "../../../common/base/index.ts";
import { type FileFormat, fileFormatOf } from "../../../wire/policy/index.ts";

const HOW_TO_STORE = "to store a file, write: quordctl put KEY < FILE";

/** A file with settings has at least one line that matches, after its indentation is removed. */
const SETTING: Readonly<Record<FileFormat, RegExp>> = {
  YAML: /:(?:\s|$)|^-\s|[[{]/,
  JSON: /[[{]/,
  TOML: /[=[]/,
  properties: /[=:\s]/,
};
/** A comment, or the border between two documents. */
const WITHOUT_CONTENT = /^(?:$|[#!]|---$)/;
const MARKUP = /^<(?:!doctype|html|\?xml)/i;

/** A warning that never repeats the value; undefined if the key is no file, or the value may be one. */
export function fileWarning(key: Uint8Array, value: Uint8Array): string | undefined {
  const format = fileFormatOf(bytesToAnyText(key));
  if (format === undefined) return undefined;
  const problem = problemOf(value, format);
  return problem && `the key is named like a ${format} file, but the value ${problem}`;
}

function problemOf(value: Uint8Array, format: FileFormat): string | undefined {
  if (encodingOf(value) !== "utf-8") {
    // Of these formats, only YAML allows UTF-16. Windows PowerShell writes it for `>`.
    return format === "YAML" ? undefined : "is in UTF-16: save the file as UTF-8";
  }
  if (value.includes(0)) return "has NUL bytes, as a binary file or UTF-16 has";
  const text = bytesToAnyText(value).trim();
  if (text === "") return `is empty; ${HOW_TO_STORE}`;
  if (MARKUP.test(text)) return "is HTML or XML, such as the error page of a download";
  if (isFileName(text)) return `is only the name of a file; ${HOW_TO_STORE}`;
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => !WITHOUT_CONTENT.test(line));
  const hasSetting = lines.some((line) => SETTING[format].test(line));
  return hasSetting || lines.length === 0 ? undefined : `has no setting; ${HOW_TO_STORE}`;
}

/** `import: other.yaml` and `# other.yaml` also end as the name of a file ends. */
function isFileName(text: string): boolean {
  return fileFormatOf(text) !== undefined && !/[\r\n=]|:\s|^[#!]|^-\s/.test(text);
}
