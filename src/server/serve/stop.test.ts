import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { connect as connectTls } from "node:tls";
import { AgentProcess } from "../../../test/lib/agent.ts";
import { freePort, type Member, spawnMember, startMember } from "../../../test/lib/processes.ts";
import { until } from "../../../test/lib/until.ts";

const HOST = "127.0.0.1";
const BODY = '{"key":"YQ=="}';
const PUTS = ["POST /v3/kv/put", "PUT /v1/keys/a"] as const;

/** Sends the body of a request, and resolves to all that the server sends until it closes. */
type Finish = () => Promise<string>;

/** Resolves when the server has read the head of a request. */
async function begin(socket: Socket, line: string): Promise<Finish> {
  const fields = `Host: localhost\r\nExpect: 100-continue\r\nContent-Length: ${BODY.length}`;
  socket.write(`${line} HTTP/1.1\r\n${fields}\r\n\r\n`);
  await once(socket, "data");
  const received = socket.toArray().then((chunks) => chunks.join(""), String);
  return () => {
    socket.write(BODY);
    return received;
  };
}

const beginPuts = (open: () => Socket): Promise<Finish[]> =>
  Promise.all(PUTS.map((line) => begin(open(), line)));

/** Resolves when a stopping server has closed its port. */
function closed(port: number): Promise<void> {
  return until(async () => {
    const socket = connect(port, HOST);
    const isRefused = await once(socket, "connect").then(
      () => false,
      () => true,
    );
    socket.destroy();
    return isRefused;
  });
}

/** The follower of a cluster of two whose leader is paused, so that no write is committed. */
async function withPausedLeader(t: TestContext): Promise<{ follower: Member; leader: Member }> {
  const all = [
    { client: await freePort(), peer: await freePort() },
    { client: await freePort(), peer: await freePort() },
  ];
  const cluster = all.map(({ peer }, i) => `m${i}=http://${HOST}:${peer}`).join();
  const start = async (i: number, electionMs: number): Promise<Member> => {
    const flags = [
      `--initial-cluster=${cluster}`,
      `--election-timeout=${electionMs}`,
      "--initial-election-tick-advance=false",
    ];
    const member = await spawnMember("quord", { name: `m${i}`, ports: all[i]!, flags });
    t.after(() => member.kill());
    await member.serving();
    return member;
  };
  const [leader, follower] = await Promise.all([start(0, 2000), start(1, 50_000)]);
  await fetch(`http://${follower.endpoint}/v1/keys/a`);
  process.kill(leader.pid, "SIGSTOP");
  return { follower, leader };
}

test("a stopping member answers the puts under way, with and without TLS", async (t) => {
  const [client, peer, secure] = [await freePort(), await freePort(), await freePort()];
  const urls = `--listen-client-urls=http://${HOST}:${client},https://${HOST}:${secure}`;
  const member = await startMember("quord", {
    ports: { client, peer },
    flags: [urls, "--auto-tls"],
  });
  t.after(() => member.kill());
  await fetch(`http://${member.endpoint}/v1/keys/a`);
  const puts = [
    ...(await beginPuts(() => connect(client, HOST))),
    ...(await beginPuts(() => connectTls(secure, HOST, { rejectUnauthorized: false }))),
  ];
  const exited = member.stop();
  await closed(client);
  for (const answer of await Promise.all(puts.map((finish) => finish())))
    assert.match(answer, /^HTTP\/1.1 200 /);
  assert.equal((await exited).signal, "SIGTERM");
});

test("a write that takes longer than the grace period still gets its result", async (t) => {
  const { follower, leader } = await withPausedLeader(t);
  const puts = await beginPuts(() => connect(follower.ports.client, HOST));
  const answers = Promise.all(puts.map((finish) => finish()));
  void follower.stop();
  await sleep(700);
  process.kill(leader.pid, "SIGCONT");
  for (const answer of await answers) assert.match(answer, /^HTTP\/1.1 200 /);
});

test("a write without a result is answered with a timeout, and the member stops", async (t) => {
  const { follower } = await withPausedLeader(t);
  const puts = await beginPuts(() => connect(follower.ports.client, HOST));
  const answers = Promise.all(puts.map((finish) => finish()));
  assert.equal((await follower.stop()).signal, "SIGTERM");
  for (const answer of await answers) assert.match(answer, /^HTTP\/1.1 50[34] .*timed out/s);
});

test("a stopping agent answers the put under way", async (t) => {
  const member = await startMember("quord");
  t.after(() => member.kill());
  const port = await freePort();
  const file = { cluster: { endpoints: [member.endpoint] }, http: { listen: `${HOST}:${port}` } };
  await using agent = await new AgentProcess(file).start();
  await fetch(`http://${HOST}:${port}/v1/keys/a`);
  const finish = await begin(connect(port, HOST), PUTS[1]);
  void agent.stop();
  await closed(port);
  assert.match(await finish(), /^HTTP\/1.1 200 /);
});
