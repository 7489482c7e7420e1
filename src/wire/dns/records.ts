/**
 * Records with their data encoded. Names in the data are not compressed, as RFC 2782 demands for
 * SRV.
 */
import { assert } from "../../common/base/index.ts";
import { LABEL_BYTES_MAX, NAME_BYTES_MAX, type Octets, TYPE } from "./message.ts";

/** A record without its owner and TTL, which the response gives it. */
export interface ResourceRecord {
  readonly type: number;
  readonly data: Octets;
  /** For SRV and NS: the address of the host that they name, for the additional section. */
  readonly glue: ResourceRecord | undefined;
}

/** A host that a record names. */
export interface Host {
  /** A result of `encodeName`. */
  readonly name: Octets;
  /** Its A or AAAA record, if the server has one. */
  readonly address: ResourceRecord | undefined;
}

/** Priority, weight and port stand before the target of an SRV record. */
export const SRV_TARGET_AT = 6;

/** Encodes a name of ASCII such as `db.example.com`, in lower case. A final dot is allowed. */
export function encodeName(text: string): Octets {
  const labels = text.toLowerCase().replace(/\.$/, "").split(".");
  const name = [...labels.map(encodeLabel), "\0"].join("");
  assert(name.length <= NAME_BYTES_MAX, "a name is too long");
  return name;
}

/** Encodes one label. Put before an encoded name, it forms a longer encoded name. */
export function encodeLabel(label: string): Octets {
  assert(label.length > 0 && label.length <= LABEL_BYTES_MAX, "a label is empty or too long");
  return String.fromCharCode(label.length) + label;
}

/** An A record for an address of 4 bytes, or an AAAA record for one of 16 bytes. */
export function addressRecord(address: Uint8Array): ResourceRecord {
  assert(address.length === 4 || address.length === 16, "an address has 4 or 16 bytes");
  const type = address.length === 4 ? TYPE.A : TYPE.AAAA;
  let data = "";
  for (const byte of address) data += String.fromCharCode(byte);
  return { type, data, glue: undefined };
}

/**
 * Every SRV record has priority 1 and weight 1, because HAProxy sends nothing to a server of weight
 * 0.
 */
const PRIORITY_AND_WEIGHT = u16(1) + u16(1);

export function srvRecord(host: Host, port: number): ResourceRecord {
  return {
    type: TYPE.SRV,
    data: [PRIORITY_AND_WEIGHT, u16(port), host.name].join(""),
    glue: host.address,
  };
}

/** `name` is a result of `encodeName`. */
export function cnameRecord(name: Octets): ResourceRecord {
  return { type: TYPE.CNAME, data: name, glue: undefined };
}

export function nsRecord(host: Host): ResourceRecord {
  return { type: TYPE.NS, data: host.name, glue: host.address };
}

export interface Soa {
  /** Results of `encodeName`. */
  readonly server: Octets;
  readonly mailbox: Octets;
  /** The version of the zone. It is sent modulo 2^32. */
  readonly serial: number;
  /** How long a resolver may keep a negative answer (RFC 2308 §4). */
  readonly negativeTtlSeconds: number;
}

/** Refresh, retry and expiry in seconds. Only a server that copies the zone would use them. */
const SOA_TIMES = u32(3_600) + u32(600) + u32(86_400);

export function soaRecord({ server, mailbox, serial, negativeTtlSeconds }: Soa): ResourceRecord {
  const data = server + mailbox + u32(serial) + SOA_TIMES + u32(negativeTtlSeconds);
  return { type: TYPE.SOA, data, glue: undefined };
}

export function u16(value: number): Octets {
  assert(value === (value & 0xffff), "a number does not fit into two bytes");
  return String.fromCharCode(value >>> 8, value & 0xff);
}

function u32(value: number): Octets {
  return u16(value >>> 16) + u16(value & 0xffff);
}
