import { type Client, connect, op } from "quord/client";
import { cluster, startTestServer, type TestServer } from "quord/testing";

async function main(): Promise<void> {
  await using servers = await cluster(1, { port: false });
  await using client = connect({ endpoints: servers.endpoints });
  const answer = await client.txn().do(op.put("a", "1"), op.get("a")).commit();
  if (answer.succeeded) console.log(answer.results[1]?.text, (await servers.leader()).name);
}

export async function wrongUses(client: Client, server: TestServer): Promise<void> {
  // @ts-expect-error A value is text or bytes.
  await client.put("a", 1);
  // @ts-expect-error Only a cluster has a leader to ask for.
  await server.leader();
  // @ts-expect-error A port is a number, or false.
  await startTestServer({ port: true });
}

void main();
