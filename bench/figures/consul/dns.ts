/** DNS queries to the agent and to Consul. Both answer from a local copy that may be stale. */
import { connect } from "../../../src/client/sdk/index.ts";
import { startMember } from "../../../test/lib/processes.ts";
import { ask, queries } from "../../dns/queries.ts";
import { fillStore, install, type NameServer, startAgent, startConsul } from "../../dns/servers.ts";
import type { MeasureOne } from "../compare.ts";
import type { Round, Values } from "../results.ts";

const PORT = 8600;
const SECONDS = 3;

export const dnsOfQuord: MeasureOne = async (scale) => {
  const member = await startMember("quord");
  const client = connect({ endpoints: member.endpoint, timeoutMs: 60_000 });
  await fillStore(client);
  await client.close();
  const round = await askAndStop(await startAgent(member, PORT), scale);
  await member.kill();
  return round;
};

export const dnsOfConsul: MeasureOne = async (scale) => {
  const consul = { program: install("consul"), name: "Consul", port: PORT, hasCache: true };
  return askAndStop(await startConsul(consul), scale);
};

async function askAndStop(server: NameServer, scale: number): Promise<Round> {
  const load = async (args: readonly string[]): Promise<Values> => {
    const timed = [...args, "-l", `${SECONDS * scale}`];
    // One pass over all names fills the caches, and the first timed run warms the compiler up.
    await ask(server, [...args, "-n", "1"]);
    await ask(server, timed);
    const { perSecond, own, store } = await ask(server, timed);
    return { perSecond, cpuMicros: own + store };
  };
  const round: Round = { "dns-a": await load(queries("A")), "dns-srv": await load(queries("SRV")) };
  await server.stop();
  return round;
}
