import { hostPortOf, type Instance } from "../../client/directory/index.ts";
import { type Octets, type ResourceRecord, srvRecord } from "../../wire/dns/index.ts";
import { hostOf } from "./hosts.ts";
import { type Node, nodeOf } from "./record-set.ts";

/** The records of one state of a service. They are made when the first query needs them. */
export class Service {
  /** All healthy instances. */
  readonly node: Node;
  readonly #instances: readonly Instance[];
  /** The record of each instance, if it is healthy. */
  readonly #records: readonly (ResourceRecord | undefined)[];
  #tags: Map<string, Tag> | undefined;

  constructor(instances: readonly Instance[], domain: string) {
    this.#instances = instances;
    this.#records = instances.map((instance) => recordOf(instance, domain));
    this.node = nodeOfInstances(this.#records);
  }

  /** The node of `TAG.NAME`, given the labels of the tag; undefined if no instance has the tag. */
  tagged(labels: readonly Octets[]): Node | undefined {
    if (labels.some((label) => label.includes("."))) return undefined;
    const tag = (this.#tags ??= this.#findTags()).get(labels.join("."));
    return tag && (tag.node ??= nodeOfInstances(tag.records));
  }

  #findTags(): Map<string, Tag> {
    const tags = new Map<string, Tag>();
    for (const [i, instance] of this.#instances.entries()) {
      for (const name of instance.tags.filter((tag) => TAG.test(tag))) {
        tagOf(tags, name.toLowerCase()).records.push(this.#records[i]);
      }
    }
    return tags;
  }
}

interface Tag {
  readonly records: (ResourceRecord | undefined)[];
  node: Node | undefined;
}

/** A query can spell any tag of printable ASCII that fits into a name. */
const TAG = /^[!-~]{1,253}$/;

/**
 * Finds or adds a tag. With `v1.2` the name `2` exists too: a resolver that gets NXDOMAIN for a name
 * may deny all names below it (RFC 8020).
 */
function tagOf(tags: Map<string, Tag>, name: string): Tag {
  const known = tags.get(name);
  if (known !== undefined) return known;
  const tag = { records: [], node: undefined };
  tags.set(name, tag);
  if (name.includes(".")) tagOf(tags, name.slice(name.indexOf(".") + 1));
  return tag;
}

/** The catalog reports and drops faulty addresses. The check here keeps packets whole without it. */
function recordOf({ address, health }: Instance, domain: string): ResourceRecord | undefined {
  const place = health === "passing" ? hostPortOf(address) : undefined;
  return place && srvRecord(hostOf(place.host, domain), place.port);
}

/** The SRV records, and the addresses of those that have one. */
function nodeOfInstances(records: readonly (ResourceRecord | undefined)[]): Node {
  const addresses = records.map((record) => record?.glue);
  return nodeOf([...addresses, ...records].filter((record) => record !== undefined));
}
