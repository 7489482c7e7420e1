/**
 * Leaves out the keys that only mark a folder. A marker has an empty value, and either ends with a
 * slash, as in Consul, or has other keys below it, as a parent has in ZooKeeper. Keys must be
 * unique.
 */
export function withoutFolderMarkers<T>(
  items: readonly T[],
  keyOf: (item: T) => string,
  isEmpty: (item: T) => boolean,
): readonly T[] {
  if (!items.some(isEmpty)) return items;
  // With a slash at the end of each key, the keys below a parent sort right after it.
  const paths = items.map((item) => `${keyOf(item)}/`).sort();
  const parents = new Set(paths.filter((path, at) => paths[at + 1]?.startsWith(path)));
  const isFolder = (key: string): boolean => key.endsWith("/") || parents.has(`${key}/`);
  return items.filter((item) => !(isEmpty(item) && isFolder(keyOf(item))));
}
