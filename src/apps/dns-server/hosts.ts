/**
 * The target of an SRV record must be a name. So each IP address gets a name below `addr` in the
 * zone, such as `10-0-0-7.addr.DOMAIN`. An IPv6 address is written as 32 hexadecimal digits, since
 * a host name cannot begin with the dashes that `::1` would give.
 */
import { bytesToHex, hexToBytes } from "../../common/base/index.ts";
import {
  addressRecord,
  encodeLabel,
  encodeName,
  type Host,
  type Octets,
  type ResourceRecord,
} from "../../wire/dns/index.ts";
import { isHostName } from "../../client/directory/index.ts";
import { ipBytes, isMapped } from "../../wire/x509/index.ts";

export const ADDR = "addr";

/** Why a text cannot be the domain of the zone; undefined if it can. */
export function domainProblem(domain: string): string | undefined {
  if (!isHostName(domain)) return "expected a domain name, such as service.internal";
  const longest = `_${"s".repeat(62)}._tcp.${domain}`;
  return isHostName(longest) ? undefined : "the domain leaves no room for the names of services";
}

/**
 * The name and the address record for an IP address. Any other `text` must pass `isHostName`, and
 * gets no address record.
 */
export function hostOf(text: string, zone: Octets): Host {
  const bytes = bytesOf(text);
  if (bytes === undefined) return { name: encodeName(text), address: undefined };
  const label = bytes.length === 4 ? bytes.join("-") : bytesToHex(bytes);
  return { name: encodeLabel(label) + encodeLabel(ADDR) + zone, address: addressRecord(bytes) };
}

/** The A or AAAA record of an IP address; undefined for any other text. */
export function addressRecordOf(text: string): ResourceRecord | undefined {
  const bytes = bytesOf(text);
  return bytes && addressRecord(bytes);
}

function bytesOf(text: string): Uint8Array | undefined {
  const ip = ipBytes(text);
  return ip?.length === 16 && isMapped(ip) ? ip.subarray(-4) : ip;
}

/** The record of a label below `addr`; undefined if the label spells no address. */
export function addressOf(label: string): ResourceRecord | undefined {
  if (/^[\da-f]{32}$/.test(label)) return addressRecord(hexToBytes(label));
  const bytes = /^[\d-]+$/.test(label) ? ipBytes(label.replaceAll("-", ".")) : undefined;
  return bytes && addressRecord(bytes);
}
