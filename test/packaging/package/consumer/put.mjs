// Connects with the options of its argument, which is JSON, and writes a key.
import { connect } from "quord/client";

const client = connect({ ...JSON.parse(process.argv[2]), timeoutMs: 30_000 });
await client.put("a", "1");
await client.close();
console.log("OK");
