/** Finds quoting filters that do not fit their place. A final `| raw` overrides that. */
import type { Mistake } from "./mistakes.ts";
import { QUOTING_FILTERS } from "./liquid/quoting.ts";
import type { Surrounding } from "./liquid/surroundings.ts";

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
  part,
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
  const isCode = isInScript && hereDocument === undefined;
  if (open === "#" && filter === "shell" && value.filters.at(-2)?.name === "line") return undefined;
  const isQuoting = filter === "shell" || NOT_FOR_SHELL.test(filter);
  if (isCode && open === "#" && isQuoting && !followsHash(part))
    return "a branch may decide whether this is a comment or a command: end with | line | shell";
  if (isCode && NOT_FOR_SHELL.test(filter)) {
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

/** Whether no tag is between a `#` and the value. One is in `{% if a %}#{% endif %}ls {{ x }}`. */
function followsHash({ token: { input, begin } }: Surrounding["part"]): boolean {
  const line = input.slice(input.lastIndexOf("\n", begin) + 1, begin);
  return line.lastIndexOf("#") > line.lastIndexOf("%}");
}
