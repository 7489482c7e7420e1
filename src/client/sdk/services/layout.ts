import { bytesToText, textToBytes } from "../../../common/base/index.ts";
import { keyOf, nameProblem } from "../../directory/index.ts";
import { checkNames, flag, text, wrong } from "../arguments.ts";

/**
 * The prefix of a service's keys: `services/NAME/` with `directory`, and otherwise `NAME/`. An
 * instance's key is this prefix and its address, as Go's resolver expects.
 */
export function prefixOf(
  service: string,
  { directory = false }: { readonly directory?: boolean | undefined },
): string {
  text(service, "the name of the service");
  if (!flag(directory, "directory")) return `${service}/`;
  const problem = nameProblem(service);
  if (problem !== undefined) throw new TypeError(problem);
  return bytesToText(keyOf("up", { service, address: "" }));
}

/** The record of an instance for CoreDNS's plugin `etcd`: its key has the labels in reverse. */
export function skyDnsPair(
  skydns: { readonly name: string; readonly path?: string | undefined },
  address: string,
  ttl: number,
): { key: Uint8Array; value: Uint8Array } {
  checkNames(skydns, ["name", "path"]);
  const { name, path = "/skydns" } = skydns;
  text(name, "skydns.name");
  if (typeof path !== "string") throw wrong("skydns.path", "a string", path);
  const [, host, port] = /^(?:\w+:\/\/)?\[?([^[\]/]+?)\]?:(\d+)\/?$/.exec(address) ?? [];
  if (host === undefined || Number(port) > 65_535)
    throw new TypeError(`skydns needs host:port as address, not ${address}`);
  const own = `${host}-${port}`.replace(/[^a-z0-9]/gi, "-");
  const labels = `${own}.${name}`.toLowerCase().split(".").filter(Boolean).toReversed();
  return {
    key: textToBytes([path.replace(/\/$/, ""), ...labels].join("/")),
    value: textToBytes(JSON.stringify({ host, port: Number(port), ttl })),
  };
}
