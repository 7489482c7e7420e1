/** IP addresses as certificates hold them: 4 or 16 bytes. */
import { isIP } from "node:net";

const MAPPED_IPV4 = "00000000000000000000ffff";

/** Whether the bytes begin with an IPv4 address that is mapped to IPv6. */
export const isMapped = (bytes: Buffer): boolean => bytes.toString("hex").startsWith(MAPPED_IPV4);

/** The bytes of an address, without its zone; undefined if the text is no address. */
export function ipBytes(text: string): Buffer | undefined {
  const family = isIP(text);
  if (family === 0) return undefined;
  if (family === 4) return Buffer.from(text.split(".").map(Number));
  const [front = "", back = ""] = shortest(text.split("%", 1)[0]!)
    .split("::")
    .map((half) =>
      half
        .split(":")
        .map((group) => group.padStart(4, "0"))
        .join(""),
    );
  return Buffer.from(front + back.padStart(32 - front.length, "0"), "hex");
}

/** An address as Go prints it. Equal addresses have equal texts, also IPv4 mapped to IPv6. */
export function ipText(bytes: Buffer): string {
  if (bytes.length === 4 || isMapped(bytes)) return bytes.subarray(-4).join(".");
  return shortest(bytes.toString("hex").match(/.{4}/g)!.join(":"));
}

const shortest = (ipv6: string): string => new URL(`http://[${ipv6}]`).hostname.slice(1, -1);
