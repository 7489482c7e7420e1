/**
 * The DNS records of services. They are built when the first query needs them, and cached as long
 * as the catalog keeps the objects that they were built from. For a large service that would delay
 * a query too long. So `prepare` builds its node ahead of time, in slices, and the previous node
 * answers meanwhile.
 */
import { type CatalogView, hostPortOf, type Instance } from "../../client/directory/index.ts";
import { eachInSlices } from "../../common/timers/index.ts";
import { type Octets, type ResourceRecord, srvRecord } from "../../wire/dns/index.ts";
import { hostOf } from "./hosts.ts";
import { NamedHost } from "./named-host.ts";
import { type Node, NodeBuilder } from "./record-set.ts";

/** The instances that one DNS name stands for, healthy or not. */
interface Group {
  readonly instances: readonly Instance[];
  node: Node | undefined;
}

interface Service extends Group {
  tags: Map<string, Tag> | undefined;
}

interface Tag extends Group {
  readonly instances: Instance[];
}

/** The tags that a query can ask for: printable ASCII without spaces, short enough for a name. */
const TAG = /^[!-~]{1,253}$/;

/**
 * Up to this many instances, a query builds the records itself, which takes about a millisecond.
 */
const SMALL_SERVICE = 100;

export class Services {
  readonly #catalog: CatalogView;
  readonly #zone: Octets;
  readonly #services = new WeakMap<readonly Instance[], Service>();
  /** Cached per instance, so that they survive a change of the service's other instances. */
  readonly #records = new WeakMap<Instance, ResourceRecord | NamedHost>();
  /** The latest nodes of the large services. */
  readonly #prepared = new Map<string, Node>();
  readonly #unprepared = new Set<string>();
  #preparing = Promise.resolve();

  constructor(catalog: CatalogView, zone: Octets) {
    this.#catalog = catalog;
    this.#zone = zone;
  }

  /** The node of a service; undefined if it has no instance, healthy or not. */
  find(name: Octets): Node | undefined {
    return this.#prepared.get(name) ?? this.#nodeOf(this.#service(name));
  }

  /** As `find`, but for the instances with the tag that `labels` spell when joined with dots. */
  findTagged(name: Octets, labels: readonly Octets[]): Node | undefined {
    const service = this.#service(name);
    if (service === undefined || labels.some((label) => label.includes("."))) return undefined;
    service.tags ??= tagsOf(service.instances);
    return this.#nodeOf(service.tags.get(labels.join(".")));
  }

  /**
   * Rebuilds the nodes of the large services among `names`. Resolves when all nodes are up to date.
   */
  prepare(names: Iterable<string>): Promise<void> {
    for (const name of names) {
      if (!this.#isLarge(name)) this.#prepared.delete(name);
      else if (!this.#unprepared.has(name)) {
        this.#unprepared.add(name);
        this.#preparing = this.#preparing.then(() => this.#prepareLarge(name));
      }
    }
    return this.#preparing;
  }

  async #prepareLarge(name: string): Promise<void> {
    this.#unprepared.delete(name);
    const builder = new NodeBuilder();
    await eachInSlices(this.#catalog.instances(name), (instance) => this.#add(builder, instance));
    if (this.#isLarge(name)) this.#prepared.set(name, builder.build());
  }

  #isLarge(name: string): boolean {
    return this.#catalog.instances(name).length > SMALL_SERVICE;
  }

  #service(name: Octets): Service | undefined {
    const instances = this.#catalog.instances(name);
    if (instances.length > 0 && !this.#services.has(instances)) {
      this.#services.set(instances, { instances, node: undefined, tags: undefined });
    }
    return this.#services.get(instances);
  }

  #nodeOf(group: Group | undefined): Node | undefined {
    if (group === undefined || group.node !== undefined) return group?.node;
    const builder = new NodeBuilder();
    for (const instance of group.instances) this.#add(builder, instance);
    return (group.node = builder.build());
  }

  #add(builder: NodeBuilder, instance: Instance): void {
    const record = this.#recordOf(instance);
    if (record instanceof NamedHost) return builder.addHost(record);
    if (record?.glue !== undefined) builder.add(record.glue);
    if (record !== undefined) builder.add(record);
  }

  /**
   * The SRV record of a passing instance, or its `NamedHost`; undefined for any other instance. The
   * catalog already reports and drops invalid addresses. They are checked again here, so that a
   * valid packet does not depend on that.
   */
  #recordOf(instance: Instance): ResourceRecord | NamedHost | undefined {
    if (instance.health !== "passing") return undefined;
    if (!this.#records.has(instance)) {
      const place = hostPortOf(instance.address);
      if (place === undefined) return undefined;
      const host = hostOf(place.host, this.#zone);
      const record = host.address
        ? srvRecord(host, place.port)
        : new NamedHost(place.host, place.port);
      this.#records.set(instance, record);
    }
    return this.#records.get(instance);
  }
}

function tagsOf(instances: readonly Instance[]): Map<string, Tag> {
  const tags = new Map<string, Tag>();
  for (const instance of instances) {
    for (const name of instance.tags) {
      if (TAG.test(name)) addTag(tags, name.toLowerCase()).instances.push(instance);
    }
  }
  return tags;
}

/**
 * Finds or adds a tag. For the tag `v1.2`, the parent name `2` is added too: a resolver that gets
 * NXDOMAIN for a name may deny all names below it (RFC 8020).
 */
function addTag(tags: Map<string, Tag>, name: string): Tag {
  const known = tags.get(name);
  if (known !== undefined) return known;
  const tag = { instances: [], node: undefined };
  tags.set(name, tag);
  if (name.includes(".")) addTag(tags, name.slice(name.indexOf(".") + 1));
  return tag;
}
