/**
 * The syntax of a YAML file that is stored whole. Most programs read it with SnakeYAML, libyaml or
 * one of their relatives, which allow more than YAML 1.2 does, so the same is allowed here.
 */
import {
  Composer,
  type CST,
  type Document,
  type ErrorCode,
  Lexer,
  Parser,
  visit,
  type YAMLError,
} from "yaml";
import { TOO_DEEP } from "./flatten.ts";
import { pastedSpaceInYaml } from "./pasted-space.ts";
import type { Source } from "./source.ts";

type Options = ConstructorParameters<typeof Composer>[0];

/** Some messages of the library quote the file, so none of them is passed on. */
const PROBLEMS: Partial<Record<ErrorCode, string>> = {
  BAD_DQ_ESCAPE: "unknown escape: write \\\\ for a backslash, or use single quotes",
  BAD_INDENT: "the indentation is wrong, or a bracket is not closed",
  BAD_SCALAR_START: "a string that begins with this character needs quotes",
  BLOCK_AS_IMPLICIT_KEY: "the next line is indented too far, or a string with a colon needs quotes",
  BLOCK_IN_FLOW: "a comma or a closing bracket is missing",
  MISSING_CHAR: "a quote, bracket, comma, colon, dash or space is missing",
  MULTILINE_IMPLICIT_KEY: "a colon and a space are missing, or the indentation is wrong",
  RESOURCE_EXHAUSTION: TOO_DEEP,
  TAB_AS_INDENT: "a tab cannot indent: use spaces",
};

/** What SnakeYAML and libyaml refuse anywhere in a file. The library lets it pass. */
const UNPRINTABLE = /(?![\t\n\u0085])[\p{Cc}\uFFFE\uFFFF]/u;

/** Throws `KeyFileError`. */
export function wholeDocuments(source: Source, options: Options): Document.Parsed[] {
  const control = source.text.search(UNPRINTABLE);
  if (control >= 0)
    source.fail(control, "a control character: remove it, or write an escape in double quotes");
  const { documents, error } = parse(source.text, options);
  if (error === undefined) return documents;
  const older = asOlderYaml(source.text);
  const second = older === source.text ? undefined : parse(older, options);
  if (second !== undefined && second.error === undefined) return second.documents;
  const [at] = error.pos;
  const pasted = pastedSpaceInYaml(source.text);
  if (pasted !== undefined) source.refusePastedSpace(pasted);
  if (error.code !== "RESOURCE_EXHAUSTION") refuseOpenQuote(source, documents, at);
  return source.fail(at, PROBLEMS[error.code] ?? "this is not expected here");
}

function parse(text: string, options: Options) {
  const parser = new Parser();
  const tokens: CST.Token[] = [];
  for (const lexeme of lenientLexer().lex(text)) tokens.push(...parser.next(lexeme));
  tokens.push(...parser.end());
  const documents = [...new Composer(options).compose(tokens, true, text.length)];
  return { documents, error: documents.flatMap(({ errors }) => errors).find(isFatal) };
}

/**
 * YAML 1.1 has three more line breaks. Its readers need no `...` before `%YAML`, and no indentation
 * before the `|` or `>` of a block. The text keeps its length, so that places stay the same.
 */
function asOlderYaml(text: string): string {
  return text
    .replaceAll(/[\u0085\u2028\u2029]/g, "\n")
    .replaceAll(/^%YAML /gm, "#YAML ")
    .replaceAll(/:\n(?= *[|>][+-]?(?: #|$))/gm, ": ");
}

/** A quote that is left open ends at the next one or with the file, and the error is found there. */
function refuseOpenQuote(source: Source, documents: readonly Document[], at: number): void {
  const isOneLine = (from: number, to: number) => !source.text.slice(from, to).includes("\n");
  for (const document of documents) {
    visit(document, {
      Scalar(_, { type, range }) {
        const [start = at, end = at] = range ?? [];
        if (type?.startsWith("QUOTE") && start < at && !isOneLine(start, end) && isOneLine(end, at))
          source.fail(start, "the quote is not closed in its line");
      },
    });
  }
}

/**
 * A comment may touch the quote or bracket before it. The library also mistakes the indentation
 * before a name such as `[/**]` for a comment that ends the map, but still reads the map correctly.
 */
function isFatal({ message }: YAMLError): boolean {
  return !/^(?:Comments must be separated|Map comment with trailing content)/.test(message);
}

/** The private parts of the library's lexer that `lenientLexer` uses. */
interface LexerParts extends Record<(typeof ENCLOSED)[number], () => Generator<string, unknown>> {
  /** The least indentation of a line that continues the present value. */
  indentNext: number;
  /** The number of open brackets. */
  readonly flowLevel: number;
  peek(length: number): string;
  /** Reads tags, anchors, dashes and the like, and returns their length. */
  pushIndicators(): Generator<string, number>;
}
const ENCLOSED = ["parseFlowCollection", "parseQuotedScalar"] as const;

/**
 * Between quotes or brackets, a line may have any indentation, and the dash in `[-, +]` is a text.
 * The library has no options for these.
 */
function lenientLexer(): Lexer {
  const lexer = new Lexer();
  const parts = lexer as unknown as LexerParts;
  for (const step of ENCLOSED) {
    const strict = parts[step];
    parts[step] = function* () {
      const { indentNext } = parts;
      parts.indentNext = 0;
      const next = yield* strict.call(parts);
      parts.indentNext = indentNext;
      return next;
    };
  }
  const { pushIndicators } = parts;
  parts.pushIndicators = function* () {
    const isText = parts.flowLevel > 0 && /-[,\]}]/.test(parts.peek(2));
    return isText ? 0 : yield* pushIndicators.call(parts);
  };
  return lexer;
}
