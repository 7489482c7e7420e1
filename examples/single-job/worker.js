import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { connect, op, QuordError } from "quord/client";

const name = process.argv[2];
const client = connect({ endpoints: ["127.0.0.1:2379"] });
process.once("SIGTERM", () => client.close().then(() => process.exit()));

/**
 * Runs the job in a thread, since this one renews the lock: a job that computed here for longer than
 * the TTL would lose it. The loss of the lock ends the job.
 */
async function runJob(lock) {
  const thread = new Worker(new URL("job.js", import.meta.url));
  const stop = () => thread.terminate();
  lock.signal.addEventListener("abort", stop);
  await once(thread, "exit").finally(() => lock.signal.removeEventListener("abort", stop));
}

/** Runs the job and counts its runs, until the lock is lost. */
async function work(lock) {
  while (lock.isHeld) {
    await runJob(lock);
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
