import assert from "node:assert/strict";
import { test } from "node:test";
import { api, decodeMessage, fail, REQUEST } from "../../../wire/proto/index.ts";
import { Db } from "../../../storage/bolt/index.ts";
import { Alarms, Quota, type State } from "../../../state/apply/index.ts";
import { DONE, ProposalLog } from "../testkit.ts";
import { QuotaAlarm } from "./quota-alarm.ts";

const { NOSPACE } = api.ALARM_TYPE;
const OURS = 2n;

const newDb = () => Db.create({ pageSize: 4096, source: { read: () => undefined } });

function space(disarms: boolean) {
  const size = { sizeInPages: 100, pageSize: 10 };
  const alarms = new Alarms(newDb().bucket("alarm"));
  const log = new ProposalLog();
  const alarm = new QuotaAlarm({
    memberId: OURS,
    state: {
      alarms,
      members: new Map([OURS, 3n].map((id) => [id, {}])),
      quota: new Quota(size, 1000),
    } as unknown as State,
    logger: log.writer,
    text: { duration: String, bytes: String, timeAgo: String },
    propose: log.propose,
    autoDisarmNoSpace: disarms,
  });
  const apply = () => {
    const { field, request, waiter } = log.pending.shift()!;
    assert.equal(field, REQUEST.alarm);
    alarms.apply(decodeMessage(api.AlarmRequest, request));
    waiter.settle(DONE);
  };
  return { size, alarms, log, alarm, apply };
}

test("many that hit the quota at a time raise one alarm, and hear when it stands", async () => {
  const { alarms, log, alarm, apply } = space(false);
  const raised = [alarm.raise(), alarm.raise(), alarm.raiseFor("why")];
  assert.equal(log.pending.length, 1);
  apply();
  await Promise.all(raised);
  assert.deepEqual(alarms.list(), [{ memberID: OURS, alarm: NOSPACE }]);
  await alarm.raise();
  assert.equal(log.pending.length, 0);
});

test("an alarm that could not be raised is tried again by the next", async () => {
  const { log, alarm } = space(false);
  log.refusal = fail("timeout");
  await alarm.raise();
  log.refusal = undefined;
  void alarm.raise();
  assert.equal(log.pending.length, 1);
});

test("the own alarm is cleared by itself below nine tenths of the quota, where that is wanted", async () => {
  const { size, alarms, log, alarm, apply } = space(true);
  alarms.apply({ action: api.ALARM_ACTION.ACTIVATE, memberID: 3n, alarm: NOSPACE });
  size.sizeInPages = 1;
  alarm.check();
  assert.equal(log.pending.length, 0, "the alarm of another is not ours to clear");
  alarms.apply({ action: api.ALARM_ACTION.ACTIVATE, memberID: OURS, alarm: NOSPACE });
  size.sizeInPages = 90;
  alarm.check();
  assert.equal(log.pending.length, 0);
  size.sizeInPages = 89;
  alarm.check();
  alarm.check();
  assert.equal(log.pending.length, 1);
  apply();
  assert.deepEqual(alarms.list(), [{ memberID: 3n, alarm: NOSPACE }]);
});

test("unless it is wanted, an alarm stands until somebody takes it back", () => {
  const { size, alarms, log, alarm } = space(false);
  alarms.apply({ action: api.ALARM_ACTION.ACTIVATE, memberID: OURS, alarm: NOSPACE });
  size.sizeInPages = 1;
  alarm.check();
  assert.equal(log.pending.length, 0);
});

test("the alarm of a member that is gone is cleared like the own one", () => {
  const { size, alarms, log, alarm, apply } = space(true);
  for (const memberID of [0n, 9n])
    alarms.apply({ action: api.ALARM_ACTION.ACTIVATE, memberID, alarm: NOSPACE });
  alarm.check();
  assert.equal(log.pending.length, 0);
  size.sizeInPages = 1;
  alarm.check();
  apply();
  assert.deepEqual(alarms.list(), [{ memberID: 0n, alarm: NOSPACE }]);
});
