/**
 * Finds the values that are plainly no settings file, although their key is named like one. Many of
 * them parse, so no policy refuses them: the name of a file is a valid string of YAML.
 */
import { bytesToAnyText, utf16Problem } from "../../common/base/index.ts";
import { type FileFormat, fileFormatOf } from "../../wire/policy/index.ts";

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

/**
 * Why a value is no file of this format, such as "is empty"; undefined if it may be one. The text
 * never repeats the value.
 */
export function fileProblem(value: Uint8Array, format: FileFormat): string | undefined {
  const utf16 = utf16Problem(value);
  // Of these formats, only YAML allows UTF-16.
  if (utf16 !== undefined) return format === "YAML" ? undefined : utf16;
  if (value.includes(0)) return "has NUL bytes, as a binary file or UTF-16 has";
  const text = bytesToAnyText(value).trim();
  if (text === "") return "is empty";
  if (MARKUP.test(text)) return "is HTML or XML, such as the error page of a download";
  if (isFileName(text)) return "is only the name of a file";
  const lines = text
    .split(/[\r\n]/)
    .map((line) => line.trim())
    .filter((line) => !WITHOUT_CONTENT.test(line));
  const hasSetting = lines.some((line) => SETTING[format].test(line));
  return hasSetting || lines.length === 0 ? undefined : "has no setting";
}

/** `import: other.yaml` and `# other.yaml` also end as the name of a file ends. */
function isFileName(text: string): boolean {
  return fileFormatOf(text) !== undefined && !/[\r\n=]|:\s|^[#!]|^-\s/.test(text);
}
