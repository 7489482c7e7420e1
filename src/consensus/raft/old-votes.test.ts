import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_BYTES, textToBytes } from "../../common/base/index.ts";
import { EMPTY_CONF_STATE, MemoryStorage, MESSAGE_TYPE, type Message, RawNode } from "./index.ts";

/** A voter of three with asynchronous storage, as members have it. */
class Voter {
  node!: RawNode;
  /** While true, no write ends. A restart loses those writes. */
  isDiskHung = false;
  readonly #storage = new MemoryStorage();
  readonly #options: { readonly id: bigint; readonly preVote: boolean };

  constructor(id: bigint, preVote: boolean) {
    const confState = { ...EMPTY_CONF_STATE, voters: [1n, 2n, 3n] };
    this.#storage.applySnapshot({ meta: { index: 1, term: 0, confState }, data: EMPTY_BYTES });
    this.#options = { id, preVote };
    this.start();
  }

  start(): void {
    this.isDiskHung = false;
    this.node = new RawNode({
      ...this.#options,
      storage: this.#storage,
      electionTicks: 10,
      heartbeatTicks: 1,
      random: () => 0,
      messageBytesMax: 1024,
      inflightMessagesMax: 16,
      asyncStorageWrites: true,
    });
  }

  /** Does the work of one Ready, and returns the messages that leave. */
  work(): Message[] {
    const { messages, entries, hardState } = this.node.ready();
    return messages.flatMap((m) => {
      if (m.type === MESSAGE_TYPE.storageApply) return m.responses;
      if (m.type !== MESSAGE_TYPE.storageAppend) return [m];
      if (this.isDiskHung) return [];
      this.#storage.append(entries);
      if (hardState !== undefined) this.#storage.setHardState(hardState);
      return m.responses;
    });
  }
}

for (const preVote of [true, false]) {
  test(`requests from before a crash elect no shorter log (preVote: ${preVote})`, () => {
    const voters = [1n, 2n, 3n].map((id) => new Voter(id, preVote));
    const [leader, , slow] = voters as [Voter, Voter, Voter];
    const deliver = (m: Message): void => void voters[Number(m.to) - 1]!.node.step(m);
    const settle = (carry = deliver): void => {
      while (voters.some(({ node }) => node.hasReady)) {
        for (const m of voters.flatMap((voter) => voter.work())) carry(m);
      }
    };
    leader.node.campaign();
    settle();
    slow.isDiskHung = true;
    leader.node.propose([textToBytes("acknowledged")]);
    settle();
    const { commit } = leader.node.status();

    // The network keeps a copy of each request, and holds back those for the real vote.
    const late: Message[] = [];
    slow.node.campaign();
    settle((m) => {
      if (m.from === 3n) late.push(m);
      if (m.type !== MESSAGE_TYPE.vote) deliver(m);
    });
    slow.start();
    assert.equal(slow.node.lastIndex, commit - 1);

    // The requests of the new campaign are lost, and the old ones arrive.
    slow.node.campaign();
    for (const old of late) {
      deliver(old);
      settle((m) => (m.from === 3n && m.to !== 3n ? undefined : deliver(m)));
    }
    settle();
    assert.notEqual(slow.node.status().softState.role, "leader");
  });
}
