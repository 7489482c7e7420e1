const { connect, LeaseLostError } = require("quord/client");
const { startTestServer } = require("quord/testing");
const { hold, holder } = require("../seats.js");

// Fake timers stop neither the client nor the server.
jest.useFakeTimers();

let server, client;
beforeAll(async () => {
  server = await startTestServer({ port: false });
  client = connect({ endpoints: server.endpoints });
});
beforeEach(() => server.reset());
afterAll(() => client.close().then(() => server.close()));

test("a hold without a lease stays", async () => {
  await hold(client, "1A", "bob");
  await server.clock.advance(3600_000);
  expect(await holder(client, "1A")).toBe("bob");
});

test("a hold ends when its customer is silent for an hour", async () => {
  const lease = await client.lease({ ttl: 3600 });
  expect(await hold(client, "1A", "ann", lease)).toBe(true);
  await server.clock.advance(3600_000);
  expect(await holder(client, "1A")).toBeUndefined();
  await expect(hold(client, "1A", "ann", lease)).rejects.toThrow(LeaseLostError);
});
