/** Finds quoting filters that do not fit their place. A final `| raw` overrides that. */
import type { Mistake } from "./mistakes.ts";
import { QUOTING_FILTERS } from "./language/quoting.ts";
import type { Surrounding } from "./language/surroundings.ts";

const NOT_FOR_SHELL = /^(?:json|yaml|nginx|properties|line|escape)$/;
const VARIABLE = /^(?:export )?[A-Z_][A-Z\d_]*=$/;

export function* misplacedIn(all: readonly Surrounding[]): Generator<Mistake> {
  for (const surrounding of all) {
    const cause = problemOf(surrounding);
    if (cause === undefined) continue;
    yield {
      place: surrounding.part.token.getPosition(),
      cause: `${cause}; add | raw if this is meant`,
    };
  }
}

function problemOf({
  value,
  before,
  open,
  hereDocument,
  isInScript,
}: Surrounding): string | undefined {
  const filter = value.filters.at(-1)?.name ?? "";
  const isJson = filter === "json" || filter === "yaml";
  // This is JSON as one word of a shell, which `places.ts` keeps whole.
  if (isJson && open === "'" && isInScript) return undefined;
  if (isInScript && hereDocument === undefined && NOT_FOR_SHELL.test(filter)) {
    if (open === "#") return filter === "line" ? undefined : `in a comment use line, not ${filter}`;
    return `${filter} does not quote for a shell: end with | shell`;
  }
  if (!Object.hasOwn(QUOTING_FILTERS, filter)) return undefined;
  if (open === "#") {
    const keepsLineEnds = /^(?:shell|env|dotenv)$/.test(filter);
    return keepsLineEnds ? `${filter} keeps line ends, so in a comment use line` : undefined;
  }
  if (open !== "") return `${filter} writes its own quotes: remove the quotes around it`;
  if (!isJson || !VARIABLE.test(before)) return undefined;
  return `readers of .env files do not decode the escapes of ${filter}: use env`;
}
