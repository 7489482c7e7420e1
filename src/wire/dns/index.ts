/**
 * The messages of an authoritative DNS server (RFC 1035, with EDNS of RFC 6891). `decodeQuery`
 * reads what a client sent, `records.ts` makes records once, and `encodeResponse` copies as many of
 * them as fit into an answer. `asking.ts` is the side of a client. The module uses no sockets, and
 * knows no zone.
 */
export {
  type Answer,
  decodeReply,
  encodeQuery,
  isName,
  NO_SUCH_NAME,
  type Reply,
} from "./asking.ts";
export { CLASS, CODE, type CodeName, type Octets, TYPE, UDP_BYTES_MAX } from "./message.ts";
export { decodeQuery, type Query, type Question } from "./query.ts";
export {
  addressRecord,
  cnameRecord,
  encodeLabel,
  encodeName,
  type Host,
  nsRecord,
  type ResourceRecord,
  soaRecord,
  srvRecord,
} from "./records.ts";
export {
  encodeResponse,
  isTruncated,
  type Response,
  TOO_MANY_ANSWERS,
  type Transport,
} from "./response.ts";
