/** What clients get from a real member whose fast disk stops answering reads. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { hangReads } from "../../lib/cluster/disk-faults.ts";
import { startMember } from "../../lib/processes.ts";
import { findProgram } from "../../lib/system-programs.ts";
import { until } from "../../lib/until.ts";

const skip = (findProgram("strace") === undefined || process.getuid?.() !== 0) && "needs strace";
const KEYS = 60;
const pairOf = (i: number) => ({ key: btoa(`k${i}`), value: btoa(`${i}`.padEnd(20_000)) });

test("more reads hang than the pool has threads, and only their callers wait", {
  skip,
}, async (t) => {
  const member = await startMember("quord");
  t.after(() => member.kill());
  const ask = async (path: string, body?: object): Promise<string> => {
    const post = body && { method: "POST", body: JSON.stringify(body) };
    const signal = AbortSignal.timeout(120_000);
    return (await fetch(`http://${member.endpoint}${path}`, { ...post, signal })).text();
  };
  const success = Array.from({ length: KEYS }, (_, i) => ({ request_put: pairOf(i) }));
  const small = { key: btoa("small"), value: btoa("v") };
  await ask("/v3/kv/txn", { success });
  // A hash waits for the commit.
  await ask("/v3/maintenance/hash", {});
  await ask("/v3/kv/put", small);
  await ask("/v3/maintenance/hash", {});
  // After this quiet period, no read may block.
  await sleep(300);
  const heal = await hangReads(member.pid);
  t.after(heal);

  const gets = success.map((_, i) => ask("/v3/kv/range", { key: pairOf(i).key }));
  await until(async () => /^quord_disk_oldest_call_seconds [1-9]/m.test(await ask("/metrics")));
  assert.match(await ask("/v3/kv/put", small), /"revision":"4"/);
  assert.match(await ask("/v3/kv/range", { key: small.key }), /"version":"2"/);
  assert.match(await ask("/v3/kv/range", { key: pairOf(1).key, count_only: true }), /"count":"1"/);
  await heal();
  for (const [i, get] of gets.entries()) assert.ok((await get).includes(pairOf(i).value));
});
