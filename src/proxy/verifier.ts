import type { ConnectionOptions } from "node:tls";
import { authoritiesIn, dial, handshake, serverProblem, tlsText } from "../net/index.ts";
import type { Logger } from "../observe/index.ts";

/** A verdict is shared for this time, so that many clients do not double a member's handshakes. */
const VERDICT_MS = 1_000;
const LIMITS = { timeoutMs: 3_000 };

interface Expected {
  readonly host: string;
  readonly port: number;
  readonly caFile: string;
  /** The domain of the SRV records, or "". A certificate may name it in place of the host. */
  readonly domain: string;
}

/**
 * Makes the function `verify` of a gateway's target: it checks the member's certificate in a TLS
 * handshake of its own (CVE-2020-15136). Throws if the file of authorities cannot be read.
 */
export function verifier(expected: Expected, logger: Logger): (address: string) => Promise<void> {
  const { host, port, caFile, domain } = expected;
  const authorities = authoritiesIn(caFile, logger)!;
  authorities.current();
  const options: ConnectionOptions = {
    host,
    allowPartialTrustChain: true,
    checkServerIdentity: (_, certificate) =>
      serverProblem(domain || host, certificate) && serverProblem(host, certificate),
  };
  const check = async (address: string): Promise<void> => {
    const raw = await dial({ host: address, port }, LIMITS);
    try {
      const socket = await handshake(raw, { ...options, ca: authorities.current() }, LIMITS);
      socket.on("error", () => {}).destroySoon();
    } catch (error) {
      throw new Error(tlsText(error as Error) ?? (error as Error).message, { cause: error });
    }
  };
  let last: { address: string; atMs: number; verdict: Promise<void> } | undefined;
  return (address) => {
    const atMs = performance.now();
    if (last?.address !== address || atMs - last.atMs > VERDICT_MS) {
      last = { address, atMs, verdict: check(address) };
    }
    return last.verdict;
  };
}
