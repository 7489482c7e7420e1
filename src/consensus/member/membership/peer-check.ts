import { type Failure, fail } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import {
  type ClusterMember,
  isBelow,
  MIN_PEER_VERSION,
  type PeerVersions,
  refusalOfPeers,
} from "../../../state/cluster/index.ts";
import type { NetworkPort, TimePort } from "../ports.ts";

/** A member that does not report its version delays the start by this time at most. */
const ANSWER_MS = 1000;

export interface PeerCheckOptions {
  readonly memberId: bigint;
  readonly state: Pick<State, "members">;
  readonly network: Pick<NetworkPort, "version">;
  readonly time: Pick<TimePort, "sleep">;
  readonly requestTimeoutMs: number;
  readonly stopProcess: (error: unknown) => void;
}

/**
 * Stops this member before its first proposal if other members run an etcd too old to apply its
 * entries. The start has checked their versions already, but a member that was down then may run
 * now. A proposal has to wait for a leader anyway, so this check waits for one too.
 */
export class PeerCheck {
  readonly #options: PeerCheckOptions;
  readonly #led = Promise.withResolvers<true>();

  constructor(options: PeerCheckOptions) {
    this.#options = options;
  }

  leaderFound(): void {
    this.#led.resolve(true);
  }

  /**
   * Whether there are other members, and the cluster version is too low to prove that they are new
   * enough.
   */
  get isNeeded(): boolean {
    const { version } = this.#options.state.members;
    return isBelow(version, MIN_PEER_VERSION) && this.#others().length > 0;
  }

  /** Resolves to undefined when this member may propose. Times out as a request does. */
  async run(): Promise<Failure | undefined> {
    const { time, requestTimeoutMs, stopProcess } = this.#options;
    const isLed = await Promise.race([this.#led.promise, time.sleep(requestTimeoutMs)]);
    const answers = await Promise.all(this.#others().map((member) => this.#ask(member)));
    const refusal = refusalOfPeers(answers.flat());
    if (refusal === undefined) return isLed ? undefined : fail("timeout");
    stopProcess(new Error(refusal));
    return fail("stopped");
  }

  async #ask({ id, peerUrls }: ClusterMember): Promise<PeerVersions[]> {
    const { network, time } = this.#options;
    const reply = await Promise.race([network.version(id), time.sleep(ANSWER_MS)]);
    return reply?.kind === "value" ? [{ url: peerUrls.join(), ...reply.value }] : [];
  }

  #others(): ClusterMember[] {
    const { state, memberId } = this.#options;
    return state.members.list().filter(({ id }) => id !== memberId);
  }
}
