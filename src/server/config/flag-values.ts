import { quoteText, urlProblem } from "../../common/base/index.ts";
import {
  GoTextError,
  parseBool,
  parseDurationMs,
  parseInt64,
  parseUint64,
} from "../../common/command-line/index.ts";
import { gatesProblem } from "./features.ts";
import type { Flag, Kind } from "./flag-table.ts";

/** The part of a flag that decides which values it takes. */
export type Syntax = Pick<Flag, "kind" | "valid">;

/** What is wrong with a value, in the words of Go's flag package and etcd; undefined when valid. */
export function valueProblem(flag: Syntax, text: string): string | undefined {
  switch (flag.kind) {
    case "bool":
      return problemOf(() => parseBool(text), "parse error");
    case "duration":
      return problemOf(() => parseDurationMs(text), "parse error");
    case "uint32":
      return uint32Problem(text);
    case "uint":
    case "uint64":
    case "int":
    case "int64":
      return numberProblem(flag.kind, text);
    case "urls":
      return text === "" ? undefined : urlsProblem(text);
    case "urls or *":
      return originsProblem(text);
    case "gates":
      return gatesProblem(text);
    case "choice":
      return flag.valid!.includes(text) ? undefined : "invalid value";
    case "choices": {
      const wrong = text.split(",").find((word) => !flag.valid!.includes(word));
      return wrong === undefined ? undefined : `invalid value ${quoteText(wrong)}`;
    }
    default:
      return undefined;
  }
}

function problemOf(read: () => unknown, problem: string): string | undefined {
  try {
    read();
    return undefined;
  } catch (error) {
    if (error instanceof GoTextError) return problem;
    throw error;
  }
}

function numberProblem(kind: Kind, text: string): string | undefined {
  const parse = kind.startsWith("uint") ? parseUint64 : parseInt64;
  try {
    parse(text, 0);
    return undefined;
  } catch (error) {
    const isRange = (error as Error).message.endsWith("value out of range");
    return isRange ? "value out of range" : "parse error";
  }
}

/** etcd's own type for these flags reports errors of `strconv` as they are. */
function uint32Problem(text: string): string | undefined {
  try {
    if (parseUint64(text, 0) < 2n ** 32n) return undefined;
    return `strconv.ParseUint: parsing ${quoteText(text)}: value out of range`;
  } catch (error) {
    return (error as Error).message;
  }
}

/** What is wrong with a list for `--cors`. Unlike in etcd, an origin needs no port. */
export function originsProblem(text: string): string | undefined {
  for (const part of text.split(",")) {
    if (part.trim() === "*") continue;
    const url = URL.parse(part);
    if (url === null || !/^https?:$/.test(url.protocol)) {
      const problem = urlProblem(part);
      if (problem !== undefined) return problem;
    } else if (url.pathname !== "/") return `URL must not contain a path: ${part.trim()}`;
  }
  return undefined;
}

function urlsProblem(text: string): string | undefined {
  for (const part of text.split(",")) {
    const problem = urlProblem(part);
    if (problem !== undefined) return problem;
  }
  return undefined;
}
