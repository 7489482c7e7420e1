import { setTimeout as sleep } from "node:timers/promises";
import { connect, op, QuordError } from "quord/client";

const name = process.argv[2];
const client = connect({ endpoints: ["127.0.0.1:2379"] });
process.once("SIGTERM", () => client.close().then(() => process.exit()));

/** Counts the runs of the job, until the lock is lost. */
async function work(lock) {
  while (lock.isHeld) {
    const run = Number((await client.get("report/runs"))?.text ?? 0) + 1;
    // A worker that was paused may have lost the lock since its check. Its write then fails.
    const txn = client
      .txn()
      .if(lock.held)
      .do(op.put("report/runs", `${run}`));
    if ((await txn.commit()).succeeded) console.log(`${name} did run ${run}`);
    await sleep(1000);
  }
}

for (;;) {
  try {
    console.log(`${name} waits`);
    const lock = await client.lock("report/lock", { ttl: 3 });
    console.log(`${name} has the job`);
    await work(lock).finally(() => lock.release());
  } catch (error) {
    if (!(error instanceof QuordError)) throw error;
    console.log(`${name}: ${error.message}`);
    await sleep(1000);
  }
}
