/** Makes `JSON.stringify` write a bigint as a JSON number, as etcd's logs do with a `uint64`. */
export function jsonNumber(value: bigint): object {
  const json = JSON as typeof JSON & { rawJSON(text: string): object };
  return json.rawJSON(String(value));
}
