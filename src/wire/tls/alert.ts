/**
 * Tells the other side why its certificate is refused. Node lets OpenSSL accept every certificate,
 * and has no call that sends an alert afterwards, so this file writes the one record itself.
 *
 * Node emits "secure" before it sends the last messages of its side. The alert takes the place of
 * these messages:
 *
 *   TLS 1.3, client   for Finished: the first and only record under the client's handshake key
 *   TLS 1.3, server   for session tickets: the same under the server's application key
 *   TLS 1.2, server   for ChangeCipherSpec: not encrypted
 *   TLS 1.2, client   has sent all its messages by then, and sends no alert
 */
import { type CipherGCMTypes, createCipheriv, createHmac } from "node:crypto";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { writeBelowTls } from "./node-internals.ts";

/** The numbers of the TLS alerts that quord sends (RFC 8446 §6). */
export const ALERT = {
  badCertificate: 42,
  certificateExpired: 45,
  unknownCa: 48,
  decodeError: 50,
} as const;
const FATAL = 2;
const CONTENT = { alert: 21, applicationData: 23 } as const;
const IV_BYTES = 12;
const TAG_BYTES = 16;

interface Suite {
  readonly cipher: string;
  readonly keyBytes: number;
  readonly hash: string;
}

const SUITES: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: { cipher: "aes-128-gcm", keyBytes: 16, hash: "sha256" },
  TLS_AES_256_GCM_SHA384: { cipher: "aes-256-gcm", keyBytes: 32, hash: "sha384" },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: "chacha20-poly1305", keyBytes: 32, hash: "sha256" },
};

/** The lines of the event "keylog" that hold the secrets. */
const SECRETS = {
  client: /^CLIENT_HANDSHAKE_TRAFFIC_SECRET \w+ (\w+)/,
  server: /^SERVER_TRAFFIC_SECRET_0 \w+ (\w+)/,
} as const;

/**
 * Sends one of `ALERT`, during the event "secure". The TLS socket must be destroyed in the same
 * event, because Node's next record would have the alert's nonce. Never destroy the raw socket
 * first: Node would free the state of OpenSSL while OpenSSL runs.
 */
export type SendAlert = (alert: number) => void;

/**
 * Returns the function that sends an alert on `socket`, which runs over `raw`. Call this before the
 * handshake, because it must catch a secret of the handshake.
 */
export function prepareAlert(raw: Socket, socket: TLSSocket, side: "client" | "server"): SendAlert {
  let secret: string | undefined;
  socket.on("keylog", (line) => (secret ??= SECRETS[side].exec(line.toString("latin1"))?.[1]));
  return (alert) => {
    const suite = SUITES[socket.getCipher().standardName];
    if (suite !== undefined && secret !== undefined) {
      const content = Buffer.of(FATAL, alert, CONTENT.alert);
      writeBelowTls(raw, firstRecord(suite, Buffer.from(secret, "hex"), content));
    } else if (side === "server")
      writeBelowTls(raw, Buffer.of(...head(CONTENT.alert, 2), FATAL, alert));
  };
}

const head = (type: number, length: number): Buffer => Buffer.of(type, 3, 3, 0, length);

/** Encrypts the record with sequence number 0, whose nonce is the IV (RFC 8446 §5.2, §5.3, §7.3). */
function firstRecord(suite: Suite, secret: Buffer, content: Buffer): Buffer {
  // HKDF-Expand-Label (§7.1) for at most one block. Node's `hkdf` cannot expand without extracting.
  const expand = (label: string, bytes: number): Buffer => {
    const info = Buffer.of(0, bytes, label.length, ...Buffer.from(label), 0);
    return createHmac(suite.hash, secret).update(info).update("\x01").digest().subarray(0, bytes);
  };
  const [key, iv] = [expand("tls13 key", suite.keyBytes), expand("tls13 iv", IV_BYTES)];
  const header = head(CONTENT.applicationData, content.length + TAG_BYTES);
  const cipher = createCipheriv(suite.cipher as CipherGCMTypes, key, iv).setAAD(header);
  return Buffer.concat([header, cipher.update(content), cipher.final(), cipher.getAuthTag()]);
}
