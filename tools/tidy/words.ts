/** Words that a module must not use, where the compiler cannot know that. */
import type { Kind } from "./modules.ts";
import { at, type Source } from "./sources.ts";

/**
 * The language's built-in clock, randomness and promises. Node's APIs need no rule here, because
 * they do not compile in these modules; see tools/pure.
 */
const FORBIDDEN: Readonly<Record<Kind, readonly RegExp[]>> = {
  pure: [/\bDate\b/, /\bMath\.random\b/, /\basync\b/, /\bawait\b/, /\bPromise\b/],
  ported: [/\bDate\b/, /\bMath\.random\b/],
  edge: [],
};

/** Node's timers fire after 1 ms when they should wait longer than 25 days. */
const TIMERS = [
  /\bset(Timeout|Interval)\b/,
  /\bAbortSignal\.timeout\b/,
  /\btimers\/promises\b/,
  /\btimeout: [\w.]*(_MS|Ms)\b/,
  /\w+Timeout(:| =) [\w.]*Ms\b/,
];

/** Files that may use a forbidden word, because they wrap it for all others. */
const EXCEPTIONS: Readonly<Record<string, RegExp>> = {
  "src/common/base/tasks/serial-queue.ts": /Promise/,
  "src/common/base/bytes.ts": /Buffer/,
};

/** The module that wraps Node's timers, and the one that runs in a browser. */
const OWN_TIMERS: ReadonlySet<string> = new Set(["timers", "console-ui"]);

/** The differences between operating systems belong into one module. */
export function checkPlatform(source: Source): string[] {
  const { module, isTest, lines } = source;
  if (isTest || module?.name === "system") return [];
  return lines.flatMap((line, i) =>
    /\b(process|os)\.platform\b/.test(line)
      ? [at(source, i + 1, "asks for the platform; use a trait of the module system")]
      : [],
  );
}

export function checkWords(source: Source): string[] {
  const { module } = source;
  if (module === undefined || source.isTest || OWN_TIMERS.has(module.name)) return [];
  const words = module.kind === "edge" ? TIMERS : [...FORBIDDEN[module.kind], /\bBuffer\b/];
  const where = module.kind === "edge" ? "outside the module timers" : `in a ${module.kind} module`;
  return source.lines.flatMap((line, i) => {
    const code = line.replace(/\/\/.*|^\s*\*.*|^\s*\/\*.*/, "").replace(/"[^"]*"(?! *;?$)/g, '""');
    return words.flatMap((word) => {
      const found = word.exec(code)?.[0];
      if (found === undefined || EXCEPTIONS[source.path]?.test(found) === true) return [];
      return [at(source, i + 1, `"${found}" ${where}`)];
    });
  });
}
