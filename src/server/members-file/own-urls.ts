import { isIP } from "node:net";
import { joinHostPort, parseAddress, parseTcpAddress } from "../../wire/sockets/index.ts";
import { type Config, startError } from "../config/index.ts";

/**
 * The settings with the URLs that follow from the member's peer URL, except those that flags name.
 * Clients are served at the same host, on the port below the peers' port. A member whose host is a
 * name listens on all interfaces, because the name may not resolve yet. Without a line, a member
 * has only the URLs that flags name. Throws FlagError for a line without TLS beside `--certs`.
 */
export function withLine(config: Config, peerUrl: string | undefined): Config {
  const given = config.membersFile!.givenUrls;
  const none = {
    listenPeerUrls: [],
    advertisePeerUrls: [],
    listenClientUrls: [],
    advertiseClientUrls: [],
  };
  if (peerUrl === undefined) return { ...config, ...none, ...given };
  const peer = parseTcpAddress(peerUrl);
  if (!peer.secure && config.certs !== "")
    throw startError(`--certs needs an https URL in the members file, which has ${peerUrl}`);
  const { host } = peer;
  const bound = isIP(host.split("%", 1)[0]!) !== 0 || host === "localhost" ? host : "0.0.0.0";
  const listened = given.listenClientUrls?.map(parseAddress).find((one) => one.kind === "tcp");
  const client = listened ?? { secure: peer.secure, port: peer.port - 1 };
  return {
    ...config,
    listenPeerUrls: [urlOf(bound, peer)],
    advertisePeerUrls: [peerUrl],
    listenClientUrls: [urlOf(bound, client)],
    advertiseClientUrls: [urlOf(host, client)],
    ...given,
  };
}

function urlOf(host: string, at: { readonly secure: boolean; readonly port: number }): string {
  return `${at.secure ? "https" : "http"}://${joinHostPort(host.replace("%", "%25"), at.port)}`;
}
