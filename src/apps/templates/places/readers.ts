/** What the path and the first line of a file tell about the program that reads it. */

const SHEBANG = /^\s*#![^\n]*\b(?:a|ba|da|k|z)?sh\b/;
const SCRIPT = /\.(?:sh|bash)$/;
const JSON_STRINGS = /\.(?:json[c5]?|ya?ml|toml|hcl|tf|tfvars|[cm]?[jt]s|py|html?)$/;
const YAML = /\.ya?ml$/;

const CRONTAB = /\/(?:crontab$|cron\.d\/|crontabs\/|spool\/cron\/)/;
const UNIT = /\.(?:service|socket|timer|mount|automount|swap|path|target|slice)(?:$|\.d\/)/;
const DOCKERFILE = /[/.](?:[Dd]ocker|Container)file(?:\.\w+)?$/;
const ENV = /(?:\.env|(?:^|\/)\.env-[\w-]+)(?:\.[\w-]+){0,6}$/;
const SERVER = /\/(?:nginx\.conf$|haproxy\.cfg$|etc\/(?:nginx|haproxy)\/)/;

/** A program that reads a value before a shell does, or in place of a parser of JSON. */
export interface Trap {
  readonly paths: readonly RegExp[];
  readonly filters: readonly string[];
  /** Matches a value, as its filter has written it, that this program takes for more than text. */
  readonly value: RegExp;
  readonly cause: string;
}

const INSTEAD = "quote the whole command for the file's format, or put it into a script";

const TRAPS: readonly Trap[] = [
  {
    paths: [CRONTAB, UNIT, DOCKERFILE, SERVER, /\.(?:json|ya?ml|toml)$/],
    filters: ["shell"],
    // YAML 1.1 has three more line ends.
    value: /[\r\n\x85\u2028\u2029]/,
    cause: `a line end, which this file's reader takes before any shell does: ${INSTEAD}`,
  },
  {
    paths: [UNIT, SERVER],
    filters: ["shell"],
    // `'\''` is the filter's own spelling of a quote.
    value: /\\(?!'')/,
    cause: `a backslash, which this file's reader also takes within single quotes: ${INSTEAD}`,
  },
  {
    paths: [SERVER],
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

export function isEnv(target: string): boolean {
  return ENV.test(target) && !SCRIPT.test(target);
}

/** Whether the format is known to decode JSON's `\u0024`. */
export function hasJsonStrings(target: string): boolean {
  return JSON_STRINGS.test(target);
}

/** For a file that is no script. */
export function trapsOf(target: string): Trap[] {
  return TRAPS.filter(({ paths }) => paths.some((path) => path.test(`/${target}`)));
}
