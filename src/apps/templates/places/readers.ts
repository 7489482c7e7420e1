/** What the name and the first line of a file tell about the program that reads it. */

const SHEBANG = /^#!.*\b(?:a|ba|da|k|z)?sh\b/;
const SCRIPT = /\.(?:sh|bash)$/;

/** These may hold a line for a shell, but their own reader splits the lines and reads `\` first. */
const OWN_LINES = [
  /\/(?:crontab$|cron\.d\/|spool\/cron\/)/,
  /\.(?:service|socket)(?:$|\.d\/)/,
  /\/(?:Docker|Container)file[^/]*$/,
  /\/(?:nginx\.conf$|haproxy\.cfg$|etc\/(?:nginx|haproxy)\/)/,
  /\.(?:json|ya?ml|toml)$/,
];

const JSON_STRINGS = /\.(?:json[c5]?|ya?ml|toml|hcl|tf|tfvars|[cm]?[jt]s|py|html?)$/;

/** Whether a shell reads the whole text. */
export function isScript(target: string, text: string): boolean {
  return SHEBANG.test(text) || SCRIPT.test(target);
}

/** Whether a line end or a backslash would be more than a character in a shell's quotes. */
export function hasOwnLines(target: string): boolean {
  return OWN_LINES.some((name) => name.test(`/${target}`));
}

/** Whether the format is known to decode JSON's `\u0024`. */
export function hasJsonStrings(target: string): boolean {
  return JSON_STRINGS.test(target);
}
