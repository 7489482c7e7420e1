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
/** A shell that lacks `$'…'` finds the same end, unless a quote is escaped. */
const DOLLAR_QUOTED = /\$'(?:[^'\\]|\\[^'])*'/y;
const DOUBLE_QUOTED = enclosed(/"/y, either(/[^"\\$`]+|\\[^]|\$(?=')/y, expansion), /"/y);

const TERM: Rule = either(
  /[^()'"\\$`#]+|(?<=\w)#/y,
  expansion,
  enclosed(/\(/y, (text, at) => TERM(text, at), /\)/y),
);
const ARITHMETIC = enclosed(/\$\(\(/y, TERM, /\)\)/y);

/** In `"${a:-'…'}"`, shells disagree on whether the single quotes count. */
const BRACED = enclosed(
  /\$\{(?![\s|])/y,
  either(/[^{}'"\\$`]+|\\[^]|'[^{}'"\\$`]*'/y, DOUBLE_QUOTED, expansion),
  /\}/y,
);

/** A `case` or a comment could hide the end of a `$(…)` in double quotes. */
const COMMAND: Rule = either(
  /(?!\bcase\b)[^'"\\$`<#()]|<<<|<(?![<\\])|(?<=\w)#|\\[^\n]|(?<= )\\\n/y,
  SINGLE_QUOTED,
  DOUBLE_QUOTED,
  expansion,
  hereDocument,
  enclosed(/\((?![(\\])/y, (text, at) => COMMAND(text, at), /\)/y),
);
const SUBSTITUTION = enclosed(/\$\((?![(\\])/y, COMMAND, /\)/y);

const EXPANSION = either(
  /\$(?:[\w@*#?$!-]|(?![{([']|\\\n))|`(?:[^`\\]|\\[^])*`/y,
  BRACED,
  SUBSTITUTION,
  ARITHMETIC,
);

/** Strings and expansions hold each other, so the rules above need this one before it exists. */
function expansion(text: string, at: number): number | undefined {
  return EXPANSION(text, at);
}

const HERE_OPERATOR = /<<(-?)[ \t]*(\\?)(['"]?)(\w[\w-]*)\3(?=[ \t\n;&|>])/y;
/** A piece of the operator's line. It stops at a second here-document, and at any parenthesis. */
const REST_OF_LINE = either(
  /[^\n'"\\$`<()#]+|\\[^\n]|(?<=\w)#|(?<= )#[^\n]*/y,
  SINGLE_QUOTED,
  DOUBLE_QUOTED,
  expansion,
);
const CONTINUATION = /(?<= )\\\n/y;
/** The text of a here-document whose word has no quotes, or of a string in double quotes. */
export const EXPANDED_TEXT = either(/[^\\$`\n]+|\n|\\[^]|\$(?=')/y, expansion);

/** The line feed before the text of the here-document whose operator begins at `start`. */
export function documentStartOf(text: string, start: number): number | undefined {
  for (let at = endOf(HERE_OPERATOR, text, start), end; at !== undefined; at = end) {
    if (text[at] === "\n") return at;
    end = endOf(CONTINUATION, text, at);
    if (end !== undefined) continue;
    end = REST_OF_LINE(text, at);
    // Shells disagree on where the text begins after an expansion of several lines.
    if (text.slice(at, end ?? at).includes("\n")) return undefined;
  }
  return undefined;
}

/** A here-document, from its operator to the end of its last line (§2.7.4). */
function hereDocument(text: string, start: number): number | undefined {
  let at = documentStartOf(text, start);
  if (at === undefined) return undefined;
  HERE_OPERATOR.lastIndex = start;
  const [, dash, backslash, quote, word] = HERE_OPERATOR.exec(text)!;
  const last = lastLine(text, at, { word: word!, skipsTabs: dash !== "" });
  if (last === undefined) return undefined;
  if (backslash !== "" || quote !== "") return last.end;
  // Without quotes, a backslash or an expansion could hide that line.
  while (at !== undefined && at < last.start) at = EXPANDED_TEXT(text, at);
  return at === last.start ? last.end : undefined;
}

/** The line of only `word`. `from`, `start` and `end` are the ends of lines. */
function lastLine(
  text: string,
  from: number,
  { word, skipsTabs }: { readonly word: string; readonly skipsTabs: boolean },
): { readonly start: number; readonly end: number } | undefined {
  for (let start = from, end; start < text.length; start = end) {
    end = lineEndAt(text, start + 1);
    const whole = text.slice(start + 1, end);
    const line = skipsTabs ? whole.replace(/^\t+/, "") : whole;
    if (line === word) return { start, end };
    // Within `$(…)`, bash also ends a here-document at a line that only begins with the word.
    if (line.startsWith(word) && line.includes(")")) return undefined;
  }
  return undefined;
}

/** The place of the next line feed, or the end of the text. */
export function lineEndAt(text: string, at: number): number {
  const end = text.indexOf("\n", at);
  return end < 0 ? text.length : end;
}

/** POSIX.1-2024, Shell Command Language, §2.2 and §2.3. */
export const SHELL = either(
  /[^'"\\$`<(#]+/y,
  SINGLE_QUOTED,
  DOUBLE_QUOTED,
  DOLLAR_QUOTED,
  // Outside of quotes, a substitution has the syntax of the text around it.
  /\$?\((?![(\\])|<<<|<(?![<\\])/y,
  expansion,
  enclosed(/\(\(/y, TERM, /\)\)/y),
  hereDocument,
  // `#` begins a comment only at the start of a word.
  /\\\n(?!#)|\\[^\n]#*|(?<![^ \t\n;&|])#[^\n]*|(?<![()<>])#/y,
);

/** A quote counts only at the start of a word (ngx_conf_read_token). */
const NGINX = either(
  /[ \t\r\n;{}]+|#[^\n]*|'(?:[^'\\]|\\[^])*'|"(?:[^"\\]|\\[^])*"/y,
  /(?!['"])(?:\$\{|[^ \t\r\n;{\\]|\\[^])+/y,
);

/** What JSON, YAML and the languages that borrow JSON's strings share. `27"` are inches. */
const JSON_LIKE = either(
  /[\s,:=]+|[()[\]{}]|(?<!\S)#[^\n]*|\d[\d.]*"(?=[^"\n]*\n)/y,
  SINGLE_QUOTED,
  /(?!')(?:[^\s,:=()[\]{}"\\]|\\[^]|"(?:[^"\\]|\\[^])*")+/y,
);

/** By the name of the filter. */
export const TOKENS: ReadonlyMap<string, Rule> = new Map(
  Object.entries({ shell: SHELL, nginx: NGINX, json: JSON_LIKE, yaml: JSON_LIKE }),
);
