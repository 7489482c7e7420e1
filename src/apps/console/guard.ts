import { isIPv4 } from "node:net";
import type { RequestHead } from "../../server/grpc-and-json/index.ts";
import { Problem, shown } from "../../server/http-api/index.ts";

/** Names that no DNS answer changes. Any port is right, because an SSH tunnel may use another. */
export const isLoopbackName = (host: string): boolean =>
  ["localhost", "::1"].includes(host) || (isIPv4(host) && host.startsWith("127."));

export interface Site {
  readonly scheme: "http" | "https";
  /** Whether browsers may know the console by this name or address. */
  readonly hasName: (host: string) => boolean;
}

/** Keeps the pages of other origins out, also after DNS rebinding. Throws `Problem`. */
export function admit(head: RequestHead, { scheme, hasName }: Site): void {
  const authority = (head.field("host") ?? "").toLowerCase();
  const [, address, name] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::\d+)?$/.exec(authority) ?? [];
  const host = address ?? name;
  if (host === undefined || !hasName(host)) {
    const guard = "as a guard against DNS rebinding";
    throw new Problem(421, `the host ${shown(authority)} is not allowed, ${guard}`);
  }
  const own = `${scheme}://${authority}`;
  // Another port of the same host is "same-site", and no more trusted than any other site.
  const isOwnSite = ["none", "same-origin"].includes(head.field("sec-fetch-site") ?? "none");
  if ((head.field("origin") ?? own) === own && (isOwnSite || isVisit(head))) return;
  throw new Problem(403, "the console answers no page of another origin");
}

export const isApiPath = (path: string): boolean => /^\/(v1|api)\//.test(path);

/** A person follows a link in a chat or a wiki. The page itself has no data, and changes nothing. */
function isVisit(head: RequestHead): boolean {
  const isTab = head.field("sec-fetch-dest") === "document";
  return isTab && head.method === "GET" && !isApiPath(head.rawPath);
}
