import { TlsIdentity } from "../../wire/tls/index.ts";
import { dialTimeoutMs, requestTimeoutMs } from "../../consensus/member/index.ts";
import type { PeerRoute } from "../../consensus/peer/index.ts";
import type { Config } from "../config/index.ts";

/** The route by which a member that has no links yet calls another member. */
export function routeTo(
  urls: readonly string[],
  { electionMs, peerTls, localAddress }: Config,
): PeerRoute {
  const tls = new TlsIdentity(peerTls);
  const identity = { client: () => tls.client(), localAddress };
  const timeoutMs = requestTimeoutMs(electionMs);
  return { urls, identity, timeoutMs, dialTimeoutMs: dialTimeoutMs(electionMs) };
}
