import { isIP } from "node:net";
import { parseAddress, plainAddress, shortAddress } from "../../wire/sockets/index.ts";
import type { OnNote } from "./flags.ts";

const LOOPBACK_OR_ANY = /^(127\..*|0\.0\.0\.0|::1?)$/;

/**
 * The source address for connections to peers, with the feature gate `SetMemberLocalAddr`: the
 * first advertised IP address that is neither loopback nor a wildcard. Undefined if there is none.
 */
export function localAddressIn(peerUrls: readonly string[], onNote: OnNote): string | undefined {
  const fields = { "advertise-peer-urls": peerUrls };
  const searching = "searching for a suitable member local address in AdvertisePeerURLs";
  onNote({ level: "info", message: searching, fields });
  const found = peerUrls
    .map(parseAddress)
    .flatMap((address) =>
      address.kind === "unix" ? [] : [shortAddress(plainAddress(address.host))],
    )
    .find((host) => isIP(host) !== 0 && !LOOPBACK_OR_ANY.test(host));
  if (found === undefined) {
    const message = "unable to set a member local address due to lack of suitable local addresses";
    onNote({ level: "warn", message, fields });
  } else
    onNote({
      level: "info",
      message: "setting member local address",
      fields: { LocalAddr: found },
    });
  return found;
}
