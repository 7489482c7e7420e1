/** What the path and the first line of a file tell about the program that reads it. */

const SHEBANG = /^\s*#![^\n]*\b(?:a|ba|da|k|z)?sh\b/;
const SCRIPT = /\.(?:sh|bash)$/;
const JSON_STRINGS = /\.(?:json[c5]?|ya?ml|toml|hcl|tf|tfvars|[cm]?[jt]s|py|html?)$/;
const YAML = /\.ya?ml$/;

const SERVERS = [/\/(?:nginx\.conf$|haproxy\.cfg$|etc\/(?:nginx|haproxy)\/)/];

/** A program that reads a value before a shell does, or in place of a parser of JSON. */
export interface Trap {
  readonly paths: readonly RegExp[];
  readonly filters: readonly string[];
  /** Matches a value, as its filter has written it, that this program takes for more than text. */
  readonly value: RegExp;
  readonly cause: string;
}

const TRAPS: readonly Trap[] = [
  {
    paths: [
      /\/(?:crontab$|cron\.d\/|crontabs\/|spool\/cron\/)/,
      /\.(?:service|socket)(?:$|\.d\/)/,
      /[/.](?:[Dd]ocker|Container)file(?:\.\w+)?$/,
      /\.(?:json|ya?ml|toml)$/,
      ...SERVERS,
    ],
    filters: ["shell"],
    // YAML 1.1 has three more line ends. `'\''` is the filter's own spelling of a quote.
    value: /[\r\n\x85\u2028\u2029]|\\(?!'')/,
    cause:
      "a line end or a backslash, which this file's reader takes before any shell does: " +
      "quote the whole command for the file's format, or put it into a script",
  },
  {
    paths: [/\.env(?:\.\w+)?$/],
    filters: ["shell"],
    // Only a shell knows `'\''`, and Docker knows no quotes at all. Base64 may end in `=`.
    value: /[\r\n][ \t]*(?:export[ \t]+)?[\w.-]+[ \t]*(?:=[^=\r\n]|: )/,
    cause: "a line that some readers of .env files take for another variable",
  },
  {
    paths: SERVERS,
    filters: ["json", "yaml"],
    value: /(?<!\\)(?:\\\\)*\\[rn]/,
    cause: "a line end, which would begin a new header: use nginx",
  },
];

/** Whether a shell reads the whole text. */
export function isScript(target: string, text: string): boolean {
  return SHEBANG.test(text) || SCRIPT.test(target);
}

export function isYaml(target: string): boolean {
  return YAML.test(target);
}

/** Whether the format is known to decode JSON's `\u0024`. */
export function hasJsonStrings(target: string): boolean {
  return JSON_STRINGS.test(target);
}

/** For a file that is no script. */
export function trapsOf(target: string): Trap[] {
  return TRAPS.filter(({ paths }) => paths.some((path) => path.test(`/${target}`)));
}
