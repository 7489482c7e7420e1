/** Where a machine looks for the addresses of a name. Sources: nsswitch.conf(5) and hosts(5). */
import { isIP } from "node:net";
import { plainAddress, shortAddress } from "../addresses.ts";

/** "system" is the C library, which then goes through all sources itself. */
type Source = "files" | "dns" | "system";

/** Modules that know only certain names, and pass on all others. */
const SPECIALISTS: Readonly<Record<string, RegExp>> = {
  myhostname: /(^|\.)localhost(\.localdomain)?$|^_(gateway|outbound|localdns\w+)$/,
  mdns_minimal: /\.local$/,
  mdns4_minimal: /\.local$/,
  mdns6_minimal: /\.local$/,
};

/** The sources to try for a name in lower case, in their order, by the text of `nsswitch.conf`. */
export function sourcesFor(name: string, nsswitch: string, hostName: string): Source[] {
  const lines = nsswitch.split("\n").map((line) => line.split("#", 1)[0]!.trim());
  const line = lines.findLast((one) => /^hosts\s*:/.test(one)) ?? "hosts: files dns";
  const words = line.slice(line.indexOf(":") + 1).match(/\[[^[\]]*\]|[^\s[\]]+/g) ?? [];
  const bare = name.replace(/\.$/, "");
  return words.flatMap((word, i): Source[] => {
    if (word.startsWith("[")) return [];
    const isOwn = word === "myhostname" && bare === hostName.toLowerCase();
    if (!isOwn && Object.hasOwn(SPECIALISTS, word) && !SPECIALISTS[word]!.test(bare)) return [];
    // Brackets change what a result of the source before them means.
    const isPlain = (word === "files" || word === "dns") && !words[i + 1]?.startsWith("[");
    return [isPlain ? word : "system"];
  });
}

/** All addresses that the text of a hosts file has for a name. Both are in lower case. */
export function addressesInHosts(hosts: string, name: string): string[] {
  const bare = name.replace(/\.$/, "");
  const found = new Set<string>();
  // A file that blocks advertisements has 100,000 lines, which take too long to split.
  for (let at = hosts.indexOf(bare); at >= 0; ) {
    const end = hosts.indexOf("\n", at) + 1 || hosts.length;
    const [address = "", ...names] = wordsOf(hosts.slice(hosts.lastIndexOf("\n", at) + 1, end));
    const isNamed = names.includes(bare) || names.includes(`${bare}.`);
    if (isNamed && isIP(address) !== 0) found.add(shortAddress(plainAddress(address)));
    at = hosts.indexOf(bare, end);
  }
  return [...found];
}

/** All names that the text of a hosts file has for an address. */
export function namesInHosts(hosts: string, address: string): string[] {
  return hosts.split("\n").flatMap((line) => {
    const [first = "", ...names] = wordsOf(line);
    return shortAddress(plainAddress(first)) === address ? names : [];
  });
}

const wordsOf = (line: string): string[] => line.split("#", 1)[0]!.trim().split(/\s+/);
