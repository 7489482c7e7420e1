/**
 * The tokens of the formats that values are quoted for. The rules know only syntax whose end is
 * beyond doubt, and match nothing else.
 */

/** Where the token that begins at `at` ends; undefined if none begins there. */
export type Rule = (text: string, at: number) => number | undefined;

/** The first that matches. Patterns are sticky. */
function either(...choices: (RegExp | Rule)[]): Rule {
  return (text, at) => {
    for (const choice of choices) {
      const end = choice instanceof RegExp ? endOf(choice, text, at) : choice(text, at);
      if (end !== undefined) return end;
    }
    return undefined;
  };
}

function enclosed(open: RegExp, inner: Rule, close: RegExp): Rule {
  return (text, start) => {
    for (let at = endOf(open, text, start); at !== undefined; at = inner(text, at)) {
      const end = endOf(close, text, at);
      if (end !== undefined) return end;
    }
    return undefined;
  };
}

function endOf(pattern: RegExp, text: string, at: number): number | undefined {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : undefined;
}

const SINGLE_QUOTED = /'[^']*'/y;
const BACKQUOTED = /`[^`\\]*`/y;
const PARAMETER = /\$(?:[\w@*#?$!-]|\{[^{}'"\\`(]*\}|(?=[ \t\n/|)]))/y;
const ARITHMETIC = /\$?\(\([^()'"\\`{]*\)\)/y;

function shellString(...expansions: (RegExp | Rule)[]): Rule {
  return enclosed(/"/y, either(/[^"\\$`]+|\\[^]|\$(?=")/y, PARAMETER, ...expansions), /"/y);
}

/** A `case`, a comment or a here-document could hide the end of a `$(…)` in double quotes. */
const SUBSTITUTION = enclosed(
  /\$\(/y,
  either(/(?!\bcase\b)[^'"\\$`<#()]|<(?!<)/y, PARAMETER, SINGLE_QUOTED, shellString()),
  /\)/y,
);

/** POSIX.1-2024, Shell Command Language, §2.2 and §2.3. */
const SHELL = either(
  /[^'"\\$`<(#]+/y,
  SINGLE_QUOTED,
  shellString(SUBSTITUTION, BACKQUOTED, ARITHMETIC),
  BACKQUOTED,
  PARAMETER,
  ARITHMETIC,
  // Outside of quotes, a substitution has the syntax of the text around it.
  /\$?\((?![(\\])|<<<|<(?![<\\])/y,
  // `#` begins a comment only at the start of a word.
  /\\\n(?!#)|\\[^\n]#*|(?<![^ \t\n;&|])#[^\n]*|(?<![()<>])#/y,
);

/**
 * A quote counts only at the start of a word (ngx_conf_read_token). No word has `<<`: a
 * here-document would take the backslashes out of a value.
 */
const NGINX = either(
  /[ \t\r\n;{}]+|#[^\n]*|'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"/y,
  /(?!['"])(?:\$\{|<(?!<)|[^ \t\r\n;{\\<]|\\[^])+/y,
);

/** What JSON, YAML and the languages that borrow JSON's strings share. `<<:` is YAML's. */
const JSON_LIKE = either(
  /[\s,:=]+|[()[\]{}]|(?<!\S)#[^\n]*/y,
  SINGLE_QUOTED,
  /(?!')(?:[^\s,:=()[\]{}"\\<]|<(?!<[^:])|\\[^]|"(?:[^"\\]|\\[^])*")+/y,
);

/** By the name of the filter. */
export const TOKENS: ReadonlyMap<string, Rule> = new Map(
  Object.entries({ shell: SHELL, nginx: NGINX, json: JSON_LIKE, yaml: JSON_LIKE }),
);
