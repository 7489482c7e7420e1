import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { joinHostPort, splitHostPort } from "./addresses.ts";

const UP = 0x1;

/**
 * The address of this machine on the interface of its default route, IPv4 if possible. Others can
 * reach a member by it that listens on all addresses. Undefined without a default route.
 */
export function defaultHost(): string | undefined {
  const found = networkInterfaces();
  const ipv4 = found[ipv4Interface()]?.find(({ family }) => family === "IPv4");
  // An address with a scope is valid on one link only.
  const ipv6 = found[ipv6Interface()]?.find(({ family, scopeid }) => family !== "IPv4" && !scopeid);
  return (ipv4 ?? ipv6)?.address;
}

/**
 * Completes `:port` with `defaultHost`, so that many machines can have the same setting. Returns any
 * other text as it is. Throws if the machine has no default route.
 */
export function withDefaultHost(address: string): string {
  const place = splitHostPort(address);
  if (place === undefined || !address.startsWith(":")) return address;
  const host = defaultHost();
  if (host === undefined) throw new Error("this machine has no default route; name the host");
  return joinHostPort(host, place.port);
}

/**
 * Columns in Linux's list of routes: name, destination, gateway, flags in hexadecimal, and more.
 */
function ipv4Interface(): string {
  for (const [name, destination, , flags, , , , mask] of readRoutes("route").slice(1)) {
    if (destination === "00000000" && mask === "00000000" && isUp(flags)) return name!;
  }
  return "";
}

/** In this list, destination and its length are the first columns, flags and name the last. */
function ipv6Interface(): string {
  for (const [destination = "", length, ...rest] of readRoutes("ipv6_route")) {
    const [flags, name] = rest.slice(-2);
    if (/^0+$/.test(destination) && length === "00" && isUp(flags)) return name!;
  }
  return "";
}

const isUp = (flags = "0"): boolean => (Number.parseInt(flags, 16) & UP) !== 0;

/** The columns of each line. */
function readRoutes(file: string): string[][] {
  try {
    const lines = readFileSync(`/proc/net/${file}`, "utf8").trim().split("\n");
    return lines.map((line) => line.trim().split(/\s+/));
  } catch {
    return [];
  }
}
