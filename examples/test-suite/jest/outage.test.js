const { connect, UnavailableError } = require("quord/client");
const { startTestServer } = require("quord/testing");
const { hold, holder } = require("../seats.js");

let server, client;
beforeAll(async () => {
  server = await startTestServer();
  client = connect({ endpoints: server.endpoints });
});
afterAll(() => client.close().then(() => server.close()));

test("a hold outlasts an outage", async () => {
  await hold(client, "1A", "ann");
  await server.kill();
  await expect(client.get("seats/1A", { timeoutMs: 50 })).rejects.toThrow(UnavailableError);
  await server.restart();
  expect(await holder(client, "1A")).toBe("ann");
});
