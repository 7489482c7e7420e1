/** Where a machine looks for the addresses of a name. Sources: nsswitch.conf(5) and hosts(5). */
import { isIP } from "node:net";
import { plainAddress, shortAddress } from "../addresses.ts";

/** "system" means asking the C library, which then goes through all sources itself. */
type Source = "files" | "dns" | "system";

/** NSS modules that answer only for the names that match, and pass on all others. */
const NAME_FILTERS: Readonly<Record<string, RegExp>> = {
  myhostname: /(^|\.)localhost(\.localdomain)?$|^_(gateway|outbound|localdns\w+)$/,
  mdns_minimal: /\.local$/,
  mdns4_minimal: /\.local$/,
  mdns6_minimal: /\.local$/,
};

/**
 * The sources to try for `name`, in the order that the text of `nsswitch.conf` gives. `name` must
 * be in lower case.
 */
export function sourcesFor(name: string, nsswitch: string, hostName: string): Source[] {
  const lines = nsswitch.split("\n").map((line) => line.split("#", 1)[0]!.trim());
  const line = lines.findLast((one) => /^hosts\s*:/.test(one)) ?? "hosts: files dns";
  const words = line.slice(line.indexOf(":") + 1).match(/\[[^[\]]*\]|[^\s[\]]+/g) ?? [];
  const bare = name.replace(/\.$/, "");
  return words.flatMap((word, i): Source[] => {
    if (word.startsWith("[")) return [];
    const isOwn = word === "myhostname" && bare === hostName.toLowerCase();
    if (!isOwn && Object.hasOwn(NAME_FILTERS, word) && !NAME_FILTERS[word]!.test(bare)) return [];
    // An action in brackets changes how the preceding source's result is used. Leave that to libc.
    const isPlain = (word === "files" || word === "dns") && !words[i + 1]?.startsWith("[");
    return [isPlain ? word : "system"];
  });
}

/**
 * All addresses that the text of a hosts file has for a name. The text and the name must be in
 * lower case.
 */
export function addressesInHosts(hosts: string, name: string): string[] {
  const bare = name.replace(/\.$/, "");
  const isWord = (at: number): boolean =>
    hosts.charAt(at - 1) <= " " && !/[\w-]/.test(hosts.charAt(at + bare.length));
  const found = entriesWith(hosts, bare, isWord)
    .filter(({ names }) => names.includes(bare) || names.includes(`${bare}.`))
    .map(({ address }) => address);
  return [...new Set(found)].filter((address) => isIP(address) !== 0);
}

/** All names that the text of a hosts file has for an address. */
export function namesInHosts(hosts: string, address: string): string[] {
  // An IPv6 address can be written in many ways, so every line with a colon is parsed for one.
  return entriesWith(hosts, isIP(address) === 6 ? ":" : address, () => true)
    .filter((entry) => entry.address === address)
    .flatMap(({ names }) => names);
}

interface Entry {
  readonly address: string;
  readonly names: readonly string[];
}

/**
 * Parses only the lines in which `text` occurs at a position that `counts` accepts. A hosts file
 * that blocks advertisements has 100,000 lines, and splitting them all would take too long.
 */
function entriesWith(hosts: string, text: string, counts: (at: number) => boolean): Entry[] {
  const entries: Entry[] = [];
  for (
    let at = hosts.indexOf(text);
    at >= 0 && at < hosts.length;
    at = hosts.indexOf(text, at + 1)
  ) {
    if (!counts(at)) continue;
    const start = hosts.lastIndexOf("\n", at) + 1;
    at = (hosts.indexOf("\n", at) + 1 || hosts.length) - 1;
    const line = hosts.slice(start, at + 1);
    const [first = "", ...names] = line.split("#", 1)[0]!.trim().split(/\s+/);
    entries.push({ address: shortAddress(plainAddress(first)), names });
  }
  return entries;
}
