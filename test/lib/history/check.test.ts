import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type Answer,
  type Change,
  checkHistory,
  type History,
  type Operation,
  type Pair,
  type Request,
  type Step,
  type Watched,
} from "./index.ts";

let clock = 0;

/** An operation that begins after the previous one has ended, unless `times` says otherwise. */
function call(request: Request, answer?: Answer, times: Partial<Operation> = {}): Operation {
  const calledAt = times.calledAt ?? ++clock;
  const ended = answer === undefined ? {} : { endedAt: times.endedAt ?? ++clock, answer };
  return { by: "c", request, ...times, calledAt, ...ended };
}

const put = (key: string, value: string, revision?: number) =>
  call({ kind: "put", key, value }, revision === undefined ? undefined : { revision });

function pair(key: string, value: string, revision: number, version = 1, lease?: string): Change {
  const createRevision = version === 1 ? revision : revision - version + 1;
  const attached = lease === undefined ? {} : { lease };
  const stored = { key, value, modRevision: revision, createRevision, version, ...attached };
  return { revision, key, pair: stored };
}

const gone = (key: string, revision: number): Change => ({ revision, key, pair: undefined });

function watch(...changes: (Change | number)[]): Watched {
  const messages = changes.map((change) =>
    typeof change === "number"
      ? { at: ++clock, changes: [], bookmark: change }
      : { at: ++clock, changes: [change] },
  );
  return { by: "w", key: "", end: "\uffff", from: 2, messages };
}

function violations(operations: readonly Operation[], ...watches: Watched[]): string {
  const history: History = { operations, watches };
  return checkHistory(history).join("\n");
}

test("a history of puts, reads, transactions and deletes in order has nothing wrong", () => {
  const stored = pair("a", "1", 2).pair!;
  const operations = [
    put("a", "1", 2),
    call({ kind: "range", key: "a" }, { revision: 2, pairs: [stored] }),
    call(
      {
        kind: "txn",
        compares: [{ key: "a", modRevision: 2 }],
        success: [
          { kind: "put", key: "b", value: "2" },
          { kind: "delete", key: "a" },
        ],
        failure: [],
      },
      { revision: 3, succeeded: true, deleted: 1 },
    ),
    call({ kind: "range", key: "a" }, { revision: 3, pairs: [] }),
    put("a", "3"),
    call({ kind: "delete", key: "a", end: "c" }, { revision: 5, deleted: 2 }),
  ];
  const log = watch(
    pair("a", "1", 2),
    { ...gone("a", 3) },
    pair("a", "3", 4),
    { ...gone("a", 5) },
    5,
  );
  const messages = [
    log.messages[0]!,
    { at: 9, changes: [gone("a", 3), pair("b", "2", 3)] },
    log.messages[2]!,
    { at: 12, changes: [gone("a", 5), gone("b", 5)] },
    log.messages[4]!,
  ];
  assert.equal(violations(operations, { ...log, messages }), "");
});

test("a put that was acknowledged and is nowhere is lost", () => {
  const operations = [put("a", "1", 2), put("a", "2", 3), put("a", "3", 4)];
  assert.match(violations(operations, watch(pair("a", "1", 2), pair("a", "2", 3, 2))), /lost/);
});

test("a read that misses a write that had ended is stale", () => {
  const operations = [
    put("a", "1", 2),
    put("a", "2", 3),
    call({ kind: "range", key: "a" }, { revision: 2, pairs: [pair("a", "1", 2).pair!] }),
  ];
  const log = watch(pair("a", "1", 2), pair("a", "2", 3, 2));
  assert.match(violations(operations, log), /stale/);
  const serializable = operations.with(
    2,
    call({ kind: "range", key: "a", isSerializable: true }, operations[2]!.answer),
  );
  assert.equal(violations(serializable, log), "");
});

test("a read of what was never there is reported", () => {
  const operations = [
    put("a", "1", 2),
    call({ kind: "range", key: "a" }, { revision: 2, pairs: [pair("a", "x", 2).pair!] }),
  ];
  assert.match(violations(operations, watch(pair("a", "1", 2))), /at that revision it was/);
});

test("a read of the past shows what was there then", () => {
  const log = watch(pair("a", "1", 2), pair("a", "2", 3, 2));
  const readAt = (value: string, modRevision: number, version: number) =>
    call(
      { kind: "range", key: "a", revision: 2 },
      { revision: 3, pairs: [pair("a", value, modRevision, version).pair!] },
    );
  const puts = [put("a", "1", 2), put("a", "2", 3)];
  assert.equal(violations([...puts, readAt("1", 2, 1)], log), "");
  assert.match(violations([...puts, readAt("2", 3, 2)], log), /at that revision it was/);
});

test("a write carried out twice is reported, answered or not", () => {
  const log = watch(pair("a", "1", 2), pair("a", "1", 3, 2));
  assert.match(violations([put("a", "1", 2)], log), /carried out again/);
  assert.match(violations([put("a", "1")], log), /carried out twice/);
});

test("a transaction without an answer that took both of its branches is reported", () => {
  const txn = call({
    kind: "txn",
    compares: [{ key: "a", modRevision: 0 }],
    success: [{ kind: "put", key: "a", value: "1" }],
    failure: [{ kind: "put", key: "b", value: "2" }],
  });
  assert.match(violations([txn], watch(pair("a", "1", 2), pair("b", "2", 3))), /carried out twice/);
});

test("a change that nobody asked for is reported", () => {
  assert.match(violations([], watch(pair("a", "1", 2))), /nobody asked/);
});

test("a write that was refused for certain may not show", () => {
  const operations = [{ ...put("a", "1"), isVoid: true }];
  assert.match(violations(operations, watch(pair("a", "1", 2))), /refused/);
});

test("a transaction that took the wrong branch is reported", () => {
  const wrong = call(
    {
      kind: "txn",
      compares: [{ key: "a", modRevision: 7 }],
      success: [{ kind: "put", key: "a", value: "2" }],
      failure: [],
    },
    { revision: 3, succeeded: true },
  );
  const log = watch(pair("a", "1", 2), pair("a", "2", 3, 2));
  assert.match(violations([put("a", "1", 2), wrong], log), /asked was/);
});

const READ = { kind: "range", key: "a" } as const;
const [OLD, NEW] = [pair("a", "1", 2), pair("a", "2", 3, 2)];

/** A transaction without compares, whose reads have found `ranges`. */
function txnOf(success: readonly Step[], revision: number, ranges: readonly Pair[][]): Operation {
  const deleted = success.filter(({ kind }) => kind === "delete").length;
  const answer = { revision, succeeded: true, deleted, ranges };
  return call({ kind: "txn", compares: [], success, failure: [] }, answer);
}

test("a read in a transaction sees exactly the writes before it, unless it reads the past", () => {
  const before = [OLD.pair!];
  const cases: readonly (readonly [Step, Change, Pair[]])[] = [
    [{ kind: "put", key: "a", value: "2" }, NEW, [NEW.pair!]],
    [{ kind: "delete", key: "", end: "b" }, gone("a", 3), []],
  ];
  for (const [write, change, after] of cases) {
    const steps = [READ, write, READ, { ...READ, revision: 2 }];
    const check = (...ranges: Pair[][]): string =>
      violations([put("a", "1", 2), txnOf(steps, 3, ranges)], watch(OLD, change));
    assert.equal(check(before, after, before), "");
    assert.match(check(after, after, before), /wrong read/);
    assert.match(check(before, before, before), /wrong read/);
    assert.match(check(before, after, after), /wrong read/);
    assert.match(check(before, after), /wrong read/);
  }
});

test("a transaction reads one revision, which is stale only if all its reads allow that", () => {
  const local = { ...READ, isSerializable: true };
  const check = (steps: readonly Step[], second: Change): string => {
    const puts = [put("a", "1", 2), put("a", "2", 3)];
    return violations([...puts, txnOf(steps, 2, [[OLD.pair!], [second.pair!]])], watch(OLD, NEW));
  };
  assert.equal(check([local, local], OLD), "");
  assert.match(check([local, local], NEW), /wrong read/);
  assert.match(check([local, READ], OLD), /stale/);
});

test("a watch that leaves out, repeats, reorders or splits a revision is reported", () => {
  const operations = [put("a", "1", 2), put("a", "2", 3), put("a", "3", 4)];
  const all = [pair("a", "1", 2), pair("a", "2", 3, 2), pair("a", "3", 4, 3)] as const;
  const check = (...changes: (Change | number)[]) =>
    violations(operations, watch(...all), watch(...changes));
  assert.equal(check(...all), "");
  assert.match(check(all[0], all[2]), /revision 3 was left out/);
  assert.match(check(all[0], all[1], all[1], all[2]), /came after/);
  assert.match(check(all[1], all[0], all[2]), /left out|came after/);
  assert.match(check(all[0], 4, all[2]), /overtook/);
});

test("a header after which a watcher would miss or repeat an event is reported", () => {
  const check = (bookmark: number): string => {
    const broken = { ...watch(), messages: [{ at: ++clock, changes: [OLD], bookmark }] };
    return violations([put("a", "1", 2), put("a", "2", 3)], watch(OLD, NEW), broken);
  };
  assert.equal(check(2), "");
  assert.match(check(3), /bookmark 3 overtook 3/);
  assert.match(check(1), /behind its events/);
});

test("a lease ends neither early nor in parts", () => {
  const grant = call({ kind: "grant", lease: "7", ttlSeconds: 5 }, { revision: 1, ttlSeconds: 5 });
  const writes = ["a", "b"].map((key, i) =>
    call({ kind: "put", key, value: key, lease: "7" }, { revision: 2 + i }),
  );
  const told = (at: number, ...changes: Change[]): Watched => ({
    by: "w",
    key: "",
    end: "\uffff",
    from: 2,
    messages: [
      { at: clock, changes: [pair("a", "a", 2, 1, "7"), pair("b", "b", 3, 1, "7")] },
      { at, changes },
    ],
  });
  const both = [gone("a", 4), gone("b", 4)];
  const onTime = grant.calledAt + 5_000;
  assert.equal(violations([grant, ...writes], told(onTime, ...both)), "");
  assert.match(violations([grant, ...writes], told(onTime - 1_000, ...both)), /1000 ms early/);
  assert.match(violations([grant, ...writes], told(onTime, gone("a", 4))), /nobody asked/);
  const revoke = call({ kind: "revoke", lease: "7" }, { revision: 4 });
  assert.equal(violations([grant, ...writes, revoke], told(++clock, ...both)), "");
  assert.match(violations([grant, ...writes, revoke], told(++clock)), /still there/);
});

test("a put must leave the lease that it names or keeps, and return the pair before it", () => {
  const first = pair("a", "1", 2, 1, "f");
  const judge = (lease: string | undefined, pairs: Pair[]): string => {
    const operations = [
      call({ kind: "put", key: "a", value: "1", lease: "f" }, { revision: 2 }),
      call(
        { kind: "put", key: "a", value: "2", keepsLease: true, wantsPrevious: true },
        { revision: 3, pairs },
      ),
    ];
    return violations(operations, watch(first, pair("a", "2", 3, 2, lease)));
  };
  assert.equal(judge("f", [first.pair!]), "");
  assert.match(judge(undefined, [first.pair!]), /asked was/);
  assert.match(judge("f", []), /wrong read/);
});

test("a watch must obey its filter, and get the right previous pairs", () => {
  const operations = [put("a", "1", 2), put("a", "2", 3)];
  const [first, second] = [pair("a", "1", 2), pair("a", "2", 3, 2)];
  const all = watch(first, { ...second, previous: first.pair! });
  assert.equal(violations(operations, all, { ...watch(3), omits: "put" }), "");
  assert.match(violations(operations, all, { ...watch(3), omits: "delete" }), /overtook/);
  assert.match(violations(operations, { ...all, omits: "put" }), /others saw/);
  const wrong = watch(first, { ...second, previous: second.pair! });
  assert.match(violations(operations, wrong), /was not there before/);
});

test("a previous pair that a watch has asked for may be missing only after a compaction", () => {
  const operations = [put("a", "1", 2), put("a", "2", 3)];
  const all = watch(pair("a", "1", 2), pair("a", "2", 3, 2));
  const judge = (hasPreviousAfter: number): string => {
    const messages = all.messages.map((message) => ({ ...message, hasPreviousAfter }));
    return violations(operations, { ...all, messages });
  };
  assert.equal(judge(-1), "w: revision 3 lacks the previous pair of a");
  assert.equal(judge(3), "");
});
