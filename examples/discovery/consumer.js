import { setTimeout as sleep } from "node:timers/promises";
import { connect, discover } from "quord/client";

const client = connect({ endpoints: ["127.0.0.1:2379"] });
const greeters = await discover(client, "greeter", {
  directory: true,
  onChange: (instances) => {
    const names = instances.map(({ metadata }) => metadata.name);
    console.log(`greeters: [${names.sort().join(", ")}]`);
  },
});

for (;;) {
  const { address, metadata } = await greeters.wait({ timeoutMs: Infinity });
  try {
    const response = await fetch(`http://${address}`);
    console.log(await response.text());
  } catch {
    // A killed instance is listed until its TTL has passed, so a real consumer tries the next one.
    console.log(`${metadata.name} does not answer`);
  }
  await sleep(500);
}
