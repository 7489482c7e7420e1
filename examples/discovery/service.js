import { once } from "node:events";
import { createServer } from "node:http";
import { connect, register } from "quord/client";

const name = process.argv[2];
const server = createServer((_, response) => response.end(`hello from ${name}`));
await once(server.listen(0, "127.0.0.1"), "listening");

const client = connect({ endpoints: ["127.0.0.1:2379"] });
// Others dial this address, so `register` refuses 0.0.0.0.
const { address, port } = server.address();
await register(client, "greeter", `${address}:${port}`, {
  directory: true,
  ttl: 8,
  metadata: { name },
  check: () => server.listening,
});

// The instance leaves the directory before it stops answering.
process.once("SIGTERM", () => client.close().then(() => server.close()));
