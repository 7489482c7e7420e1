/** Chooses the entries of a member's log that a person sees, and rewords those of etcd. */
import type { ReadableEntry } from "../../../common/observe/index.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Warnings about etcd's own defaults, and entries that another line for people repeats. */
const NEEDLESS = [
  "Running http and grpc server on single port",
  "it isn't recommended to use default name",
  "'data-dir' was empty",
  "creating peer listener failed",
  "failed to publish local member",
  "failed to get version",
];

/** The entries of the level "info" that are shown: lasting changes, and the ends of troubles. */
const NOTABLE = [
  /^(enabled|disabled) authentication|\ba (user|role|permission)\b/,
  /^(removed|promote|updated) member|members file|^forcing restart/,
  /^(updated cluster version|the cluster has been downgraded|reloaded changed files)/,
  /^(receiving database snapshot|applied snapshot|defragmenting|finished defragmenting)/,
  /^(disk works again|space is back|exporting traces again|waiting for peers)/,
];

/** Several parts of a member report an unreachable peer, each of them every few seconds. */
const UNREACHABLE =
  /^(prober detected unhealthy|failed to reach the peer URL|peer became inactive)/;
const UNREACHABLE_AGAIN_MS = 60_000;

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/^unrecognized environment variable/, "It is ignored. Check its spelling, or unset it."],
  [/^unknown key in the conf/, "It is ignored. The keys are the flags that quord --help lists."],
  [/^rejected connection on/, "The caller needs https://, and both must trust each other's CA."],
  [/cluster ID mismatch/, "Check that all members began with the same --initial-cluster."],
  [/^message exceeded backend quota/, "Writes are refused. quordctl doctor says how to get space."],
  [/^slow fdatasync|took too long/, "The disk, the processor or the network is slow or busy."],
  [/^memory is scarce/, "Give the member more memory, or make the requests smaller."],
  [/file descriptors are used/, "Raise the limit with ulimit -n, and restart the member."],
  [/^the data is damaged/, "docs/guides/damage.md says how to replace the member."],
];

interface Peer {
  readonly urls: string;
  /** When the peer was last reported as unreachable; undefined if it has answered since. */
  warnedAtMs?: number | undefined;
}

/** Follows one start of a member through its log, to name its peers by their addresses. */
export class MemberEvents {
  /** The other members, by their ids. */
  readonly #peers = new Map<unknown, Peer>();
  #isReady = false;

  get peerUrls(): string[] {
    return [...this.#peers.values()].map(({ urls }) => urls).toSorted();
  }

  /** What to show for an entry, if anything. A warning or an error that is unknown here is shown. */
  take(entry: ReadableEntry, nowMs: number): ReadableEntry | undefined {
    const { level, message } = entry;
    const fields: Fields = { ...entry.fields, "local-member-id": undefined };
    this.#follow(message, fields);
    if (level === "info") return this.#news(message, { ...fields, "cluster-id": undefined });
    if (NEEDLESS.some((start) => message.startsWith(start))) return undefined;
    const peer = this.#peerOf(fields);
    if (peer !== undefined && UNREACHABLE.test(message)) return unreachable(peer, fields, nowMs);
    const advice = ADVICE.find(([pattern]) => pattern.test(message))?.[1];
    return { ...entry, fields: { advice, ...fields } };
  }

  #follow(message: string, fields: Fields): void {
    if (message === "ready to serve client requests") this.#isReady = true;
    if (message === "removed remote peer") this.#peers.delete(fields["removed-remote-peer-id"]);
    if (message === "added remote peer" || message === "updated remote peer") {
      const name = message === "added remote peer" ? "remote-peer" : "updated-remote-peer";
      this.#peers.set(fields[`${name}-id`], { urls: String(fields[`${name}-urls`]) });
    }
  }

  #peerOf(fields: Fields): Peer | undefined {
    const id = fields["remote-peer-id"] ?? fields["remote-member-id"] ?? fields["peer-id"];
    return this.#peers.get(id);
  }

  #news(message: string, fields: Fields): ReadableEntry | undefined {
    if (message === "received signal; shutting down") return info("stopping", fields);
    if (message === "closed etcd server") return info("the member has stopped");
    if (message === "added member" && this.#isReady) return info(message, fields);
    if (message.startsWith("raft.node: ") && this.#peers.size > 0) return this.#leader(message);
    const peer = this.#peerOf(fields);
    if (message === "peer became active" && peer?.warnedAtMs !== undefined) {
      peer.warnedAtMs = undefined;
      return info(`the member at ${peer.urls} is reachable`);
    }
    return NOTABLE.some((pattern) => pattern.test(message)) ? info(message, fields) : undefined;
  }

  /** raft says `raft.node: ID elected leader ID at term 2`, or `lost` or `changed` for `elected`. */
  #leader(message: string): ReadableEntry {
    const words = message.split(" ");
    const [, own, verb] = words;
    const [leader, term] = [words.at(-4), words.at(-1)];
    if (verb === "lost") return info("there is no leader; writes wait until a majority elects one");
    const name = leader === own ? "this member" : (this.#peers.get(leader)?.urls ?? leader);
    return info(`the leader is ${name}`, { term });
  }
}

function unreachable(peer: Peer, { error }: Fields, nowMs: number): ReadableEntry | undefined {
  if (nowMs - (peer.warnedAtMs ?? -Infinity) < UNREACHABLE_AGAIN_MS) return undefined;
  peer.warnedAtMs = nowMs;
  const advice = /tls|x509/.test(String(error))
    ? "Check that both members have peer certificates from a CA that both trust."
    : "Check that it runs, and that no firewall blocks its peer port.";
  const message = `the member at ${peer.urls} is unreachable`;
  return { level: "warn", message, fields: { error, advice } };
}

function info(message: string, fields: Fields = {}): ReadableEntry {
  return { level: "info", message, fields };
}
