import { fail } from "../../../wire/proto/index.ts";
import type { State } from "../../../state/apply/index.ts";
import type { RawNode } from "../../raft/index.ts";
import type { TimePort } from "../ports.ts";
import { lateProposalMs } from "../timeouts.ts";
import type { MemberChanges } from "./member-changes.ts";
import type { Proposals } from "./proposals.ts";

/**
 * This member waits this many times `lateProposalMs` for late proposals to reach the new leader,
 * since the leader's clock may run slower than its own.
 */
const CLOCK_MARGIN = 1.25;

export interface LostProposalsOptions {
  readonly state: Pick<State, "appliedIndex" | "appliedTerm">;
  readonly node: Pick<RawNode, "lastIndex">;
  readonly time: Pick<TimePort, "now">;
  readonly electionMs: number;
  readonly proposals: Pick<Proposals, "failBefore" | "forgetTerms">;
  readonly changes: Pick<MemberChanges, "failBefore" | "forgetTerms">;
}

type Phase =
  | { readonly kind: "settled" }
  /** The new leader still takes proposals that the former one passes on. */
  | { readonly kind: "arriving"; readonly until: number }
  /**
   * The new leader takes no more late proposals. Those that it took are at or before `index`, as
   * far as this member knows, so the member waits until it has applied that index.
   */
  | { readonly kind: "applying"; readonly index: number };

/**
 * Ends the requests that were proposed to a former leader and are not in the log of the new one.
 * They would otherwise wait for their timeout, although the cluster serves again.
 *
 * They are not proposed again, and their error says that the result is unknown: a leader of etcd
 * may still get the first copy. A leader of quord drops it, see `ForwardedProposals`.
 */
export class LostProposals {
  readonly #options: LostProposalsOptions;
  #term = 0;
  #phase: Phase = { kind: "settled" };

  constructor(options: LostProposalsOptions) {
    this.#options = options;
  }

  /**
   * Called after a snapshot was installed. It may contain the entries of waiting requests, which
   * then never get a result. So all requests proposed so far fail, unless they are applied soon.
   */
  snapshotInstalled(): void {
    this.#options.proposals.forgetTerms();
    this.#options.changes.forgetTerms();
    this.#beginWaiting();
  }

  /** To be called after entries were applied, and with each tick. */
  check(): void {
    const { state, node, time, proposals, changes } = this.#options;
    if (state.appliedTerm > this.#term) this.#beginWaiting();
    if (this.#phase.kind === "arriving" && time.now() >= this.#phase.until) {
      this.#phase = { kind: "applying", index: node.lastIndex };
    }
    if (this.#phase.kind !== "applying" || state.appliedIndex < this.#phase.index) return;
    this.#phase = { kind: "settled" };
    for (const requests of [proposals, changes]) {
      // A request whose term was forgotten has term 0. It gets a plain timeout, since its leader
      // may never have failed.
      requests.failBefore(1, fail("timeout"));
      requests.failBefore(this.#term, fail("timeoutDueToLeaderFail"));
    }
  }

  #beginWaiting(): void {
    const { state, time, electionMs } = this.#options;
    this.#term = state.appliedTerm;
    const until = time.now() + CLOCK_MARGIN * lateProposalMs(electionMs);
    this.#phase = { kind: "arriving", until };
  }
}
