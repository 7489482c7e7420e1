import { type Message, messageName } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import { idToHex } from "../../../state/cluster/index.ts";
import type { BasicLogger, NetworkPort } from "../ports.ts";

interface Reachable {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
}

/** Keeps the links to other members up to date. */
export class Peers {
  readonly #memberId: bigint;
  readonly #state: State;
  readonly #network: NetworkPort;
  readonly #logger: BasicLogger;
  readonly #known = new Set<bigint>();

  constructor(options: {
    readonly memberId: bigint;
    readonly state: State;
    readonly network: NetworkPort;
    readonly logger: BasicLogger;
  }) {
    this.#memberId = options.memberId;
    this.#state = options.state;
    this.#network = options.network;
    this.#logger = options.logger;
  }

  /** Updates the links to match the member list in the state. */
  follow(): void {
    const members = this.#state.members.list();
    for (const id of this.#known) {
      if (!members.some((member) => member.id === id)) this.remove(id);
    }
    for (const member of members) this.set(member);
  }

  set({ id, peerUrls }: Reachable): void {
    if (id === this.#memberId) return;
    this.#known.add(id);
    this.#network.setPeer(id, peerUrls);
  }

  /** A message of another member was dropped, because too many are waiting. */
  dropped({ type, from }: Message): void {
    const isActive = this.#network.activeSince(from) !== undefined;
    const what = isActive ? "internal Raft message" : "Raft message";
    this.#logger.warn(`dropped ${what} since receiving buffer is full (overloaded network)`, {
      "message-type": messageName(type),
      "local-member-id": idToHex(this.#memberId),
      from: idToHex(from),
      "remote-peer-id": idToHex(this.#memberId),
      "remote-peer-active": isActive,
    });
  }

  remove(id: bigint): void {
    this.#known.delete(id);
    this.#network.removePeer(id);
  }
}
