import type { TestEvent } from "node:test/reporters";

/** A reporter for node:test that names the first test that fails, and ends the process. */
export default async function stopAtFailure(events: AsyncIterable<TestEvent>): Promise<void> {
  for await (const { type, data } of events) {
    if (type !== "test:fail") continue;
    console.log(`trial: failed ${data.name}`);
    process.exit(1);
  }
}
