/** Peer URLs by member name, each list sorted: `--initial-cluster` when parsed. */
export type UrlsMap = ReadonlyMap<string, readonly string[]>;

/** Reads `name=url,name=url,…`. A repeated name adds URLs. Does not check the URLs. */
export function parseUrlsMap(text: string): UrlsMap {
  const map = new Map<string, string[]>();
  for (const part of text.split(",")) {
    if (part === "") continue;
    const equals = part.indexOf("=");
    const name = equals < 0 ? part : part.slice(0, equals);
    const url = equals < 0 ? "" : part.slice(equals + 1).trim();
    if (!map.has(name)) map.set(name, []);
    map.get(name)!.push(url);
  }
  for (const urls of map.values()) urls.sort();
  return map;
}

/** The reverse of `parseUrlsMap`, sorted. */
export function urlsMapText(map: UrlsMap): string {
  const pairs = [...map].flatMap(([name, urls]) => urls.map((url) => `${name}=${url}`));
  return pairs.toSorted().join(",");
}

/** Whether a URL occurs twice. */
export function hasDuplicateUrl(map: UrlsMap): boolean {
  const urls = [...map.values()].flat();
  return new Set(urls).size < urls.length;
}
