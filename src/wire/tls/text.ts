// Go's texts for errors of TLS that Node and OpenSSL report. Operators search for Go's texts, and
// Node's contain advice for other programs.

const NO_CERTIFICATE = "tls: client didn't provide a certificate";
const NO_TLS = "tls: first record does not look like a TLS handshake";

/** Texts by OpenSSL's reasons. */
const TEXTS: Readonly<Record<string, string>> = {
  "peer did not return a certificate": NO_CERTIFICATE,
  "http request": NO_TLS,
  "https proxy request": NO_TLS,
  "wrong version number": NO_TLS,
  "unexpected message": NO_TLS,
  "packet length too long": NO_TLS,
  "unsupported protocol": "tls: client offered only unsupported versions",
  "no shared cipher": "tls: no cipher suite supported by both client and server",
  "data length too long": "tls: oversized record received",
};

/** Texts of alerts by their numbers (RFC 8446 §6). */
const ALERTS: Readonly<Record<string, string>> = {
  "10": "unexpected message",
  "20": "bad record MAC",
  "22": "record overflow",
  "40": "handshake failure",
  "42": "bad certificate",
  "43": "unsupported certificate",
  "44": "revoked certificate",
  "45": "expired certificate",
  "46": "unknown certificate",
  "47": "illegal parameter",
  "48": "unknown certificate authority",
  "49": "access denied",
  "50": "error decoding message",
  "51": "error decrypting message",
  "70": "protocol version not supported",
  "71": "insufficient security level",
  "80": "internal error",
  "90": "user canceled",
  "109": "missing extension",
  "110": "unsupported extension",
  "112": "unrecognized name",
  "116": "certificate required",
  "120": "no application protocol",
};

/** The text for an error of TLS; undefined for other errors. */
export function tlsText({ message }: Error): string | undefined {
  if (message.startsWith("Client network socket disconnected")) return "EOF";
  const reason = /\berror:[0-9A-F]+:\w+ routines:[^:]*:([^:]*)/.exec(message)?.[1];
  if (reason === undefined) return undefined;
  const alert = /SSL alert number (\d+)/.exec(message)?.[1];
  if (alert !== undefined) return `remote error: tls: ${ALERTS[alert] ?? `alert(${alert})`}`;
  return TEXTS[reason] ?? `tls: ${reason}`;
}
