import { TlsIdentity } from "../../wire/tls/index.ts";
import { dialTimeoutMs, requestTimeoutMs } from "../../consensus/member/index.ts";
import type { Way } from "../../consensus/peer/index.ts";
import type { Config } from "../config/index.ts";

/** How a member that has no links yet asks another member. */
export function wayTo(urls: readonly string[], { electionMs, peerTls, localAddress }: Config): Way {
  const tls = new TlsIdentity(peerTls);
  const identity = { client: () => tls.client(), localAddress };
  const timeoutMs = requestTimeoutMs(electionMs);
  return { urls, identity, timeoutMs, dialTimeoutMs: dialTimeoutMs(electionMs) };
}
