import {
  type Access,
  apiCorsFields,
  type Fields,
  isFromPage,
  type RequestHead,
} from "../grpc-and-json/index.ts";
import { Problem } from "./calls/problem.ts";

/**
 * Keeps foreign web pages out. Returns the CORS fields for a page of an allowed origin, and
 * undefined for a request that is not from a page. Throws `Problem` for any other page, and for a
 * host that is not allowed. Browsers send `Origin` with every write, also after DNS rebinding.
 */
export function admit(head: RequestHead, access: Access): Fields | undefined {
  if (!access.isWhitelisted(head) || !access.admitsHost(head)) {
    throw new Problem(421, access.hostRefusalText(head));
  }
  const origin = head.field("origin");
  if (origin !== undefined && access.namesOrigin(origin)) return apiCorsFields(origin);
  if (!isFromPage(head)) return undefined;
  throw new Problem(403, "a web page may call only if the setting cors names its origin");
}

/** Fields by which a reverse proxy says that it passes on the request of another client. */
const PROXY_FIELDS = ["forwarded", "via", "x-forwarded-for", "x-real-ip"];

/**
 * The common name of the client's certificate, if the holder of that certificate is the caller.
 * That is not so for a browser, which presents its certificate on behalf of any page, nor for a
 * proxy, which does so on behalf of any client (CVE-2018-16886).
 */
export function certifiedName(head: RequestHead): string | undefined {
  const name = head.tls?.commonName;
  if (!name || isFromPage(head)) return undefined;
  return PROXY_FIELDS.some((field) => head.field(field) !== undefined) ? undefined : name;
}
