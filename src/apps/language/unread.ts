/**
 * Finds words that Liquid's parser accepts and then drops, such as the condition in
 * `{% for a in b if c %}`. The parsed parts no longer have them, so this reads the text again.
 */
import { type TagToken, type Token, Tokenizer, type TopLevelToken, TypeGuards } from "liquidjs";
import { operandCountOf } from "./liquid/conditions.ts";
import { liquid } from "./liquid/liquid.ts";
import type { Mistake } from "./mistakes.ts";

type Filter = ReturnType<Tokenizer["readFilters"]>[number];

const WITH_FIELD = /^(?:group_by|where|reject|find|find_index|has)$/;
/** The filters that read one argument, and those that read two. All others read none. */
const WITH_ONE =
  `append prepend lstrip rstrip strip remove remove_first remove_last split join concat
  push unshift map sort sort_natural sum group_by plus minus times modulo round at_least at_most
  number_of_words array_to_sentence_string hmac_sha256 default json yaml regex_match under
  tagged`.split(/\s+/);
const WITH_TWO =
  `replace replace_first replace_last regex_replace truncate truncatewords slice slugify
  divided_by date date_to_string date_to_long_string where reject find find_index has where_exp
  reject_exp find_exp find_index_exp has_exp group_by_exp`.split(/\s+/);

/** The first such word in a template that Liquid has parsed without an error. */
export function unreadIn(text: string): Mistake | undefined {
  const { options } = liquid;
  // For each open block, its latest tag.
  const blocks: string[] = [];
  for (const token of codeIn(tokenizerOf(text).readTopLevelTokens(options))) {
    try {
      checkOrder(TypeGuards.isTagToken(token) ? token.name : "echo", blocks);
      if (TypeGuards.isTagToken(token)) checkTag(token);
      else if (TypeGuards.isOutputToken(token)) checkExpression(token.content);
    } catch (error) {
      return { place: token.getPosition(), cause: (error as Error).message };
    }
  }
  return undefined;
}

/** The tags and outputs outside of comments, also those within the tag `liquid`. */
function* codeIn(tokens: readonly TopLevelToken[]): Generator<TopLevelToken> {
  let isInComment = false;
  for (const token of tokens) {
    const name = TypeGuards.isTagToken(token) ? token.name : "";
    if (isInComment || name === "comment") isInComment = name !== "endcomment";
    else if (name === "liquid") {
      yield* codeIn((token as TagToken).tokenizer.readLiquidTagTokens(liquid.options));
    } else if (name !== "#" && !TypeGuards.isHTMLToken(token)) yield token;
  }
}

function checkOrder(name: string, blocks: string[]): void {
  if (/^end(?:if|unless|case|for)$/.test(name)) blocks.pop();
  else if (/^(?:else|elsif|when)$/.test(name)) {
    if (blocks.pop() === "else") throw new Error(`${name} after else has no effect`);
    blocks.push(name);
  } else if (blocks.at(-1) === "case") throw new Error("code before the first when has no effect");
  else if (/^(?:if|unless|case|for)$/.test(name)) blocks.push(name);
}

function checkTag({ name, args }: TagToken): void {
  if (args.trim() === "") return;
  if (/^(?:if|elsif|unless|case|echo)$/.test(name)) return checkExpression(args);
  if (name === "assign") return checkExpression(args.slice(args.indexOf("=") + 1));
  const words = tokenizerOf(args);
  if (name === "for") checkLoop(words);
  else if (name === "when") {
    do checkValue(words.readValue());
    while (skip(words, /^(?:,|or\b)/));
  } else if (/^(?:capture|increment|decrement)$/.test(name) && !words.readQuoted()) {
    words.readIdentifier();
  }
  checkEnd(words);
}

function checkLoop(words: Tokenizer): void {
  // These are the loop's variable and `in`.
  words.readIdentifier();
  words.readIdentifier();
  checkValue(words.readValue());
  if (words.remaining().trimStart().startsWith("|")) words.readFilters().forEach(checkFilter);
  for (let word; (word = skip(words, /^(?:,|reversed(?:\s*:\s*true)?\b|(?:limit|offset)\s*:)/));) {
    if (word.endsWith(":")) checkValue(words.readValueOrThrow());
  }
  checkEnd(
    words,
    "; a loop takes limit: N, offset: N and reversed, and a condition goes into its body",
  );
}

function checkExpression(text: string): void {
  const words = tokenizerOf(text);
  checkValue(words.readFilteredValue());
  checkEnd(words);
}

function checkValue(token: Token | undefined): void {
  if (isRounded(token?.getText() ?? "")) {
    throw new Error(`${token!.getText()} would lose digits as a number; put it in quotes`);
  }
  if (TypeGuards.isRangeToken(token)) [token.lhs, token.rhs].forEach(checkValue);
  if (TypeGuards.isFilteredValueToken(token)) {
    checkOperators(token.initial.postfix);
    token.initial.postfix.forEach(checkValue);
    token.filters.forEach(checkFilter);
  }
  if (!TypeGuards.isPropertyAccessToken(token)) return;
  for (const name of token.props.filter((it) => !TypeGuards.isWordToken(it))) {
    checkValue(name);
    const rest = name.input.slice(name.end, name.input.indexOf("]", name.end));
    checkEnd(tokenizerOf(rest), "; within brackets, a filter needs parentheses");
  }
}

/** Whether a word is an integer that JavaScript would write with other digits. */
function isRounded(word: string): boolean {
  return /^-?[1-9]\d{15,}$/.test(word) && `${Number(word)}` !== word;
}

function checkOperators(postfix: readonly Token[]): void {
  let values = 0;
  for (const token of postfix) {
    if (values < operandCountOf(token)) throw new Error(`${token.getText()} lacks a value`);
    values += 1 - operandCountOf(token);
  }
  if (values > 1)
    throw new Error("two values have no operator or filter between them, so one has no effect");
}

function checkFilter({ name, args }: Filter): void {
  const count = WITH_TWO.includes(name) ? 2 : Number(WITH_ONE.includes(name));
  for (const [i, argument] of args.entries()) {
    if (Array.isArray(argument)) {
      // Liquid passes `name: value` on as a list, which is true as the switch of these two filters.
      const isSwitch =
        i === 1 && /^(?:divided_by|slugify)$/.test(name) && argument[1]?.getText() === "true";
      if (isSwitch || (name === "default" && argument[0] === "allow_false")) continue;
      throw new Error(`${name} has no argument with the name ${argument[0]}`);
    }
    if (i >= count)
      throw new Error(`${argument.getText()} has no effect: ${name} has too many arguments`);
    checkValue(argument);
  }
  const [field, expression] = args.map((it) => (TypeGuards.isQuotedToken(it) ? it.content : ""));
  if (name.endsWith("_exp") && expression) checkExpression(expression);
  if (!WITH_FIELD.test(name) || !field) return;
  const words = tokenizerOf(field);
  words.readScopeValue();
  checkEnd(words, `; ${name} takes only the name of a field, and ${name}_exp an expression`);
}

function checkEnd(words: Tokenizer, advice = ""): void {
  const rest = words.remaining().trim();
  // A last comma or a comment asks for nothing.
  if (rest === "" || rest === "," || rest.startsWith("#")) return;
  throw new Error(`"${rest}" has no effect${advice}`);
}

/** Reads the next word if it matches, and returns it. */
function skip(words: Tokenizer, pattern: RegExp): string | undefined {
  words.skipBlank();
  const word = pattern.exec(words.remaining())?.[0];
  words.advance(word?.length ?? 0);
  return word;
}

function tokenizerOf(text: string): Tokenizer {
  const { operators, groupedExpressions } = liquid.options;
  return new Tokenizer(text, operators, undefined, undefined, groupedExpressions);
}
