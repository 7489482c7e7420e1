/**
 * The keys of etcd's discovery protocol: new members find each other in another, running cluster.
 */
const PREFIX = "/_etcd/registry";

/** The keys for one discovery token. */
export function registryKeys(token: string): {
  readonly size: string;
  readonly members: string;
  readonly member: (hexId: string) => string;
} {
  const prefix = cleanPath(`${PREFIX}/${token}`);
  const members = `${prefix}/members`;
  return { size: `${prefix}/_config/size`, members, member: (hexId) => `${members}/${hexId}` };
}

/** Cleans a path as Go's `path.Join` does: a token may have slashes and dots. */
function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return `/${parts.join("/")}`;
}

/** The expected size of the new cluster; undefined when the text is not a valid size. */
export function parseSize(text: string): number | undefined {
  if (!/^[+-]?\d+$/.test(text)) return undefined;
  const size = Number(text);
  return size > 0 && size < 2 ** 63 ? size : undefined;
}

interface Registered {
  readonly key: string;
  /** `name=url,name=url`. */
  readonly urls: string;
  readonly createRevision: number;
}

/** The registered members, in the order of their registration. */
export class Registry {
  readonly #prefix: string;
  #members: Registered[] = [];

  constructor(token: string) {
    this.#prefix = registryKeys(token).members;
  }

  get size(): number {
    return this.#members.length;
  }

  /** Adds a member, or returns the reason against it, in etcd's words. */
  add(member: Registered): string | undefined {
    if (!member.key.startsWith(this.#prefix)) return "invalid peer registry key";
    if (!member.urls.includes("=")) return "invalid peer info returned from discovery service";
    if (this.#members.some(({ key }) => key === member.key)) {
      return "found duplicate peer from discovery service";
    }
    this.#members = [...this.#members, member].sort((a, b) => a.createRevision - b.createRevision);
    return undefined;
  }

  /**
   * Whether at least `size` members have registered before the one with this key. If the key is not
   * registered, all members count.
   */
  isFullFor(key: string, size: number): boolean {
    const at = this.#members.findIndex((member) => member.key === key);
    return (at < 0 ? this.#members.length : at) >= size;
  }

  /** The first `size` members, in the form of `--initial-cluster`. */
  initialCluster(size: number): string {
    return this.#members
      .slice(0, size)
      .map(({ urls }) => urls)
      .join(",");
  }
}
