import { readFileSync } from "node:fs";
import { joinHostPort, shortAddress, splitHostPort } from "./addresses.ts";
import { ownInterfaces } from "./interfaces.ts";

const UP = 0x1;
const TEMPORARY = 0x1;

/**
 * Addresses that are reserved for examples and tests, so that only a default route leads to them.
 * There are three of each family, because a test network may have a route to one of them.
 */
const FAR_IPV4 = ["198.51.100.213", "203.0.113.213", "192.0.2.213"];
const FAR_IPV6 = ["3fff::1", "2001:2::1", "2001:db8:ffff:ffff::1"];

/**
 * Addresses that other machines cannot use: unspecified, loopback, link-local, and the IPv4 side of
 * a translator to IPv6 (RFC 7335).
 */
const NOT_FOR_OTHERS = /^(0\.|127\.|169\.254\.|192\.0\.0\.|::1?$|fe80:)/;

/**
 * The first address of this machine on the interface of its default route, IPv4 if possible. Other
 * machines can use it to reach a member that listens on all addresses. Undefined without a default
 * route, or if a sandbox hides the interfaces.
 */
export function defaultHost(): string | undefined {
  const found = ownInterfaces();
  const ipv4 = found[ipv4Route()?.name ?? ""]?.find(({ family }) => family === "IPv4");
  // An address with a scope is valid on one link only.
  const ipv6 = found[ipv6Interface()]?.find(({ family, scopeid }) => family !== "IPv4" && !scopeid);
  return (ipv4 ?? ipv6)?.address;
}

/**
 * Completes `:port` with the address from which the default route leaves, IPv4 if possible, so that
 * many machines can have the same setting. Returns any other text as it is. Throws if the machine
 * has no default route.
 */
export function withDefaultHost(address: string): string {
  const place = splitHostPort(address);
  if (place === undefined || !address.startsWith(":")) return address;
  // The last resort, `defaultHost`, reads the routing table. That works even if a filter or a
  // sandbox blocks the UDP socket that the other two functions need.
  const host = ipv4Source() ?? lasting(ipv6Source()) ?? defaultHost();
  if (host === undefined) throw new Error("this machine has no default route; name the host");
  return joinHostPort(host, place.port);
}

/**
 * The IPv4 source address of the default route. More specific routes may cover all of `FAR_IPV4`,
 * as a VPN's routes to both halves of IPv4 do. Then the default route's gateway is used as the
 * destination, since it is still reached from that route's address.
 */
function ipv4Source(): string | undefined {
  const destination = FAR_IPV4.find((far) => !hasOwnRoute(far)) ?? ipv4Route()?.gateway;
  return destination === undefined ? undefined : sourceFor(destination, 4);
}

/** The IPv6 source address for the majority of `FAR_IPV6`: one of them may have its own route. */
function ipv6Source(): string | undefined {
  const [first, second, third] = FAR_IPV6.map((far) => sourceFor(far, 6));
  return second === third ? second : first;
}

/**
 * The source address that the kernel chooses for a destination, by metrics, `src`, rules and the
 * gateway's subnet. Connecting a UDP socket only looks the route up. Nothing is sent. Returns
 * undefined without a route, or if other machines could not use the address.
 */
function sourceFor(destination: string, family: 4 | 6): string | undefined {
  const socket = process.getBuiltinModule("node:dgram").createSocket({
    type: `udp${family}`,
    // With a look-up that answers at once, `bind` and `connect` are done when they return.
    lookup: (address, _options, done) => done(null, address, family),
  });
  try {
    socket.on("error", () => {}).bind({ exclusive: true });
    socket.connect(9, destination);
    const { address } = socket.address();
    return NOT_FOR_OTHERS.test(address) ? undefined : address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}

/**
 * Replaces a temporary IPv6 address (RFC 8981), which the system prefers but which expires within
 * days, with the stable address of the same network, if there is one. Any other address is returned
 * as it is. The columns of `if_inet6` are address, interface, prefix length, scope and flags.
 */
function lasting(address: string | undefined): string | undefined {
  const own = readTable("if_inet6").map(([digits = "", , , , flags = "0"]) => ({
    address: shortAddress(digits.replace(/.{4}(?!$)/g, "$&:")),
    network: digits.slice(0, 16),
    isTemporary: (Number.parseInt(flags, 16) & TEMPORARY) !== 0,
  }));
  const temporary = own.find((one) => one.address === address && one.isTemporary);
  return (
    own.find((one) => one.network === temporary?.network && !one.isTemporary)?.address ?? address
  );
}

/**
 * The default route. The columns of `/proc/net/route` begin with name, destination, gateway and
 * flags. Numbers are hexadecimal, and addresses have their last byte first.
 */
function ipv4Route(): { readonly name: string; readonly gateway: string } | undefined {
  for (const [name = "", destination, gateway = "", flags, , , , mask] of readTable("route")) {
    if (destination === "00000000" && mask === "00000000" && isUp(flags))
      return { name, gateway: Buffer.from(gateway, "hex").toReversed().join(".") };
  }
  return undefined;
}

/** Whether `/proc/net/route` has a route to an address that is more specific than the default. */
function hasOwnRoute(address: string): boolean {
  const bits = Buffer.from(address.split(".").map(Number)).readUInt32LE();
  return readTable("route").some(([, destination, , , , , , digits]) => {
    const [network, mask] = [Number(`0x${destination}`), Number(`0x${digits}`)];
    return mask > 0 && ((bits ^ network) & mask) === 0;
  });
}

/**
 * The interface of the IPv6 default route. In `/proc/net/ipv6_route`, the first columns are the
 * destination and its prefix length, and the last ones are the flags and the name.
 */
function ipv6Interface(): string {
  for (const [destination = "", length, ...rest] of readTable("ipv6_route")) {
    const [flags, name] = rest.slice(-2);
    if (/^0+$/.test(destination) && length === "00" && isUp(flags)) return name!;
  }
  return "";
}

const isUp = (flags = "0"): boolean => (Number.parseInt(flags, 16) & UP) !== 0;

/** The columns of each line of a file in `/proc/net`; no lines if the file cannot be read. */
function readTable(file: string): string[][] {
  try {
    const lines = readFileSync(`/proc/net/${file}`, "utf8").trim().split("\n");
    return lines.map((line) => line.trim().split(/\s+/));
  } catch {
    return [];
  }
}
