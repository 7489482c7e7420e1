/**
 * What quord uses and Node.js 20.16 lacks. In the bundles, each export takes the place of the
 * expression that it is named after, so the globals of the user's program stay as they are.
 */

function withResolvers<T>(): PromiseWithResolvers<T> {
  let resolve!: PromiseWithResolvers<T>["resolve"];
  let reject!: PromiseWithResolvers<T>["reject"];
  const promise = new Promise<T>((onValue, onError) => {
    resolve = onValue;
    reject = onError;
  });
  return { promise, resolve, reject };
}

function groupBy<K, T>(items: Iterable<T>, keyOf: (item: T, index: number) => K): Map<K, T[]> {
  const groups = new Map<K, T[]>();
  let index = 0;
  for (const item of items) {
    const key = keyOf(item, index++);
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [item]);
    else group.push(item);
  }
  return groups;
}

async function fromAsync<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

function parseUrl(text: string, base?: string | URL): URL | null {
  try {
    return new URL(text, base);
  } catch {
    return null;
  }
}

type Reviver = (key: string, value: unknown, context?: { readonly source?: string }) => unknown;

/** Without `globalThis`, the bundler would replace this expression, too. */
const nativeParse: (text: string, reviver?: Reviver) => unknown = globalThis.JSON.parse;

/**
 * `JSON.parse` whose reviver gets the source text of each number. Without that text, the client
 * would round long integers and not notice.
 */
export function parseWithSources(text: string, reviver?: Reviver): unknown {
  // The search below relies on valid JSON, so this call also serves as the check.
  const parsed = nativeParse(text);
  if (reviver === undefined) return parsed;
  const sources: string[] = [];
  let isInString = false;
  // A reviver does not see members in the order of the text, so each number becomes its index.
  const indexed = text.replace(/\\.|"|-?\d[\d.e+-]*/gi, (token) => {
    if (token === '"') isInString = !isInString;
    return isInString || token === '"' ? token : String(sources.push(token) - 1);
  });
  return nativeParse(indexed, (key, value) => {
    if (typeof value !== "number") return reviver(key, value, {});
    const source = sources[value]!;
    return reviver(key, Number(source), { source });
  });
}

const hasSources = nativeParse("1", (_key, _value, context) => context?.source) === "1";
const parse = hasSources ? nativeParse : parseWithSources;

export {
  fromAsync as "Array.fromAsync",
  groupBy as "Map.groupBy",
  parse as "JSON.parse",
  parseUrl as "URL.parse",
  withResolvers as "Promise.withResolvers",
};
