import { MESSAGE_TYPE, type Message } from "../../../wire/proto/index.ts";
import type { ForwardedProposals } from "./forwarded-proposals.ts";
import type { HeartbeatMonitor } from "../leader/heartbeat-monitor.ts";
import { AckFilter, mergeMessages } from "./merge-messages.ts";
import type { NetworkPort, TimePort } from "../ports.ts";

/** How long a message that only brings a commit index waits for another one to the same member. */
const COMMIT_WAIT_MS = 1;
/** It does not wait if new entries are on average further apart than this, since none will follow. */
const SPARSE_MS = 4;
/** The weight of the latest gap in that average, and the most that one gap counts for. */
const GAP = { weight: 1 / 4, msMax: 4 * SPARSE_MS };

export interface OutboxOptions {
  readonly network: Pick<NetworkPort, "send">;
  readonly time: Pick<TimePort, "now" | "sleep">;
  readonly forwarded: Pick<ForwardedProposals, "commits">;
  readonly heartbeats: Pick<HeartbeatMonitor, "sent">;
  readonly isStopped: () => boolean;
}

/** Messages to other members. They gather during a pass of the raft loop, and are sent together. */
export class Outbox {
  readonly #options: OutboxOptions;
  readonly #acks: AckFilter;
  #messages: Message[] = [];
  #isDelaying = false;
  #lastAppend = { index: 0, at: 0, gapMs: 0 };

  constructor(options: OutboxOptions) {
    this.#options = options;
    this.#acks = new AckFilter(() => options.time.now());
  }

  add(m: Message): void {
    this.#messages.push(m);
    if (m.type === MESSAGE_TYPE.heartbeat) this.#options.heartbeats.sent(m.to);
    if (m.type === MESSAGE_TYPE.app && m.entries.length > 0) this.#noteAppend(m.index);
  }

  #noteAppend(index: number): void {
    const last = this.#lastAppend;
    if (index === last.index) return;
    const at = this.#options.time.now();
    const gapMs = last.gapMs + GAP.weight * (Math.min(at - last.at, GAP.msMax) - last.gapMs);
    this.#lastAppend = { index, at, gapMs };
  }

  /**
   * Sends the messages. A message that only brings a commit index waits for a moment, since the
   * next message usually contains that index too. It does not wait if the other member needs the
   * index to answer a client, or if writes are sparse.
   */
  flush(): void {
    if (this.#messages.length === 0) return;
    const messages = mergeMessages(this.#messages).filter((m) => this.#acks.shouldSend(m));
    const urgent = new Set<bigint>();
    for (const m of messages) if (!this.#canWait(m)) urgent.add(m.to);
    this.#messages = messages.filter(({ to }) => !urgent.has(to));
    if (this.#messages.length > 0) this.#flushLater();
    if (urgent.size === 0) return;
    this.#options.network.send(messages.filter(({ to }) => urgent.has(to)));
  }

  #canWait({ type, to, entries, commit }: Message): boolean {
    if (type !== MESSAGE_TYPE.app) return false;
    const commitsProposal = this.#options.forwarded.commits(to, commit);
    return entries.length === 0 && !commitsProposal && this.#lastAppend.gapMs <= SPARSE_MS;
  }

  #flushLater(): void {
    if (this.#isDelaying) return;
    this.#isDelaying = true;
    void this.#options.time.sleep(COMMIT_WAIT_MS).then(() => {
      this.#isDelaying = false;
      const messages = this.#messages;
      this.#messages = [];
      if (messages.length > 0 && !this.#options.isStopped()) this.#options.network.send(messages);
    });
  }
}
