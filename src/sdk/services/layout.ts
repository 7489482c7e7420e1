import { textToBytes } from "../../base/index.ts";

/** The instances of a service are the keys `service/address`, as Go's resolver reads them. */
export function prefixOf(service: string): string {
  if (typeof service !== "string" || service === "")
    throw new TypeError("the service needs a name");
  return `${service}/`;
}

/** The record of an instance for CoreDNS's plugin `etcd`: its key has the labels in reverse. */
export function skyDnsPair(
  { name, path = "/skydns" }: { readonly name: string; readonly path?: string | undefined },
  address: string,
  ttl: number,
): { key: Uint8Array; value: Uint8Array } {
  const [, host, port] = /^(?:\w+:\/\/)?\[?([^[\]/]+?)\]?:(\d+)\/?$/.exec(address) ?? [];
  if (host === undefined) throw new TypeError(`skydns needs host:port as address, not ${address}`);
  if (!name) throw new TypeError('skydns needs a name, such as { name: "api.example.test" }');
  const own = `${host}-${port}`.replace(/[^a-z0-9]/gi, "-");
  const labels = `${own}.${name}`.toLowerCase().split(".").filter(Boolean).toReversed();
  return {
    key: textToBytes([path.replace(/\/$/, ""), ...labels].join("/")),
    value: textToBytes(JSON.stringify({ host, port: Number(port), ttl })),
  };
}
