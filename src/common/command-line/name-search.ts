/**
 * The names that DNS is asked for when a name is short, by the system's configuration, as in Go.
 */

export interface NameSearch {
  /** Domains that are added to short names. */
  readonly domains: readonly string[];
  /** Names with at least this many dots are tried unchanged first, others last. */
  readonly dots: number;
}

const DOTS_DEFAULT = 1;
const DOTS_MAX = 15;

/** Reads `resolv.conf`. Without a domain there, the domain of the machine's own name counts. */
export function readNameSearch(text: string, hostName: string): NameSearch {
  let domains: string[] = [];
  let dots = DOTS_DEFAULT;
  for (const line of text.split("\n").filter((one) => !/^[;#]/.test(one))) {
    const [word, ...values] = line.trim().split(/\s+/);
    if (word === "domain" && values.length > 0) domains = values.slice(0, 1);
    else if (word === "search") domains = values.filter((value) => value !== ".");
    else if (word === "options") {
      const given = values.findLast((value) => value.startsWith("ndots:"))?.slice("ndots:".length);
      if (given !== undefined) dots = Math.min(Number.parseInt(given, 10) || 0, DOTS_MAX);
    }
  }
  const own = hostName.slice(hostName.indexOf(".") + 1 || hostName.length);
  if (domains.length === 0 && own !== "") domains = [own];
  return { domains, dots };
}

/** The names to ask DNS for, in this order. A name with a dot at its end stays as it is. */
export function fullNames(name: string, { domains, dots }: NameSearch): string[] {
  if (name.endsWith(".")) return [name];
  const whole = `${name}.`;
  const longer = domains.map((domain) => whole + domain.replace(/\.?$/, "."));
  return name.split(".").length > dots ? [whole, ...longer] : [...longer, whole];
}
