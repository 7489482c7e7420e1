/** The keys that a policy with `parse` takes for files. */

/** Each is spelled as a message names it. */
export type FileFormat = "YAML" | "JSON" | "TOML" | "properties";

const FORMATS: Readonly<Record<string, FileFormat>> = {
  yaml: "YAML",
  yml: "YAML",
  json: "JSON",
  toml: "TOML",
  properties: "properties",
};
const NOT_VALID = "not valid ";

/** The format that the ending of a key names, in any case; undefined if the key is no file. */
export function fileFormatOf(key: string): FileFormat | undefined {
  const [, ending = ""] = /\.(ya?ml|json|toml|properties)$/i.exec(key) ?? [];
  return FORMATS[ending.toLowerCase()];
}

/** The problem of a file that does not parse. `cause` begins with a line and a column. */
export function syntaxProblem(format: FileFormat, cause: string): string {
  return `${NOT_VALID}${format}: ${cause}`;
}

/** Tells a `syntaxProblem` from the problems that a schema finds. */
export function isSyntaxProblem(problem: string): boolean {
  return problem.startsWith(NOT_VALID);
}
