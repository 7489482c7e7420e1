/**
 * What `:8080` means on machines with different networks, in the agent, quordctl and quord/client.
 * It runs on a machine of its own, which needs root.
 *
 *   npm run suite -- default-route
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { connect, register } from "../../../../src/client/sdk/index.ts";
import { withDefaultHost } from "../../../../src/wire/sockets/index.ts";
import { AgentProcess } from "../../../lib/agent.ts";
import { ctlProgram } from "../../../lib/binaries.ts";
import { runCommand, say, skip } from "../../../lib/cluster/command.ts";
import { isWithin, must, runWithin } from "../../../lib/machine.ts";
import { run, startMember } from "../../../lib/processes.ts";
import { until } from "../../../lib/until.ts";

if (!isWithin()) process.exit(runWithin() ?? skip("this user can make no networks"));

const TWO = "addr add 192.168.50.7/24 dev a; addr add 10.0.0.7/24 dev a";
const VIA = "route add default via 10.0.0.1";
const SIX = "addr add 2001:db8::7/64 dev a; route add default via fe80::1 dev a";

/** What a network is, the commands of `ip` that make it, and the host of `:8080` in it. */
const NETWORKS: readonly (readonly [string, string, string | undefined])[] = [
  ["the gateway's subnet", `${TWO}; ${VIA}`, "10.0.0.7"],
  ["the route's src", `${TWO}; addr add 10.0.0.8/24 dev a; ${VIA} src 10.0.0.8`, "10.0.0.8"],
  ["a src on another link", `${TWO}; addr add 10.9.9.9/32 dev b; ${VIA} src 10.9.9.9`, "10.9.9.9"],
  ["the lower metric", `${TWO}; route add default via 192.168.50.1 metric 9; ${VIA}`, "10.0.0.7"],
  ["a route of a rule", `${TWO}; ${VIA} table 7; rule add table 7`, "10.0.0.7"],
  ["a network for examples", `${TWO}; addr add 198.51.100.7/24 dev b; ${VIA}`, "10.0.0.7"],
  [
    "two networks for examples",
    `${TWO}; addr add 198.51.100.7/24 dev b; addr add 203.0.113.7/24 dev b; ${VIA}`,
    "10.0.0.7",
  ],
  [
    "routes to all networks for examples",
    `${TWO}; ${VIA}; addr add 10.8.0.2/24 dev b; route add 192.0.0.0/4 dev b`,
    "10.0.0.7",
  ],
  [
    "a VPN beside the default route",
    `${TWO}; ${VIA}; addr add 10.8.0.2/24 dev b; route add 0.0.0.0/1 dev b; route add 128.0.0.0/1 dev b`,
    "10.0.0.7",
  ],
  ["both families", `${TWO}; ${VIA}; ${SIX}`, "10.0.0.7"],
  ["only IPv6", `${SIX}; addr add fd00::7/64 dev a`, "[2001:db8::7]"],
  ["the src of IPv6", `${SIX} src 2001:db8::7; addr add 2001:db8::8/64 dev a`, "[2001:db8::7]"],
  ["IPv4 without a route", `${TWO}; ${SIX}`, "[2001:db8::7]"],
  [
    "link-local IPv4",
    `addr add 169.254.7.7/16 dev a; route add default dev a; ${SIX}`,
    "[2001:db8::7]",
  ],
  ["a temporary address", SIX.replace("dev a", "dev a mngtmpaddr"), "[2001:db8::7]"],
  ["only link-local IPv6", "route add default via fe80::1 dev a", undefined],
  ["no default route", TWO, undefined],
];

/** Replaces the links `a` and `b`, and with them all addresses and routes. */
function makeNetwork(commands: string): void {
  if (must("ip link").includes("a@b")) must("ip link del dev a");
  const links = "link add name a type veth peer name b; link set dev a up; link set dev b up";
  for (const command of `${links}; ${commands}`.split("; ")) {
    // Otherwise an address of IPv6 is unusable until the kernel has got round to checking it.
    must(`ip ${command}${/^addr add [\da-f]+:/.test(command) ? " nodad" : ""}`);
  }
}

async function inEachProgram(address: string): Promise<void> {
  const { endpoint, kill } = await startMember("quord");
  const flags = [`--endpoints=${endpoint}`, "--command-timeout=1m", "service"];
  const ctl = (...words: string[]) => run(ctlProgram("quord"), [...flags, ...words]);
  const shows = async (name: string) => (await ctl("show", name)).stdout.startsWith(address);
  await using client = connect({ endpoints: endpoint, timeoutMs: 60_000 });
  const registration = await register(client, "client", ":8080", { directory: true });
  assert.ok(await shows("client"));
  assert.ok((await ctl("drain", "client", ":8080")).stdout.startsWith(`${address}  drained`));
  await registration.close();
  const services = [{ name: "agent", address: ":8080" }];
  await using _ = await new AgentProcess({ cluster: { endpoints: endpoint }, services }).start();
  await until(() => shows("agent"));
  const wait = `until "$0" --endpoints=${endpoint} service show run; do sleep 0.1; done`;
  const ran = await ctl("run", "run", ":8080", "--", "sh", "-c", wait, ctlProgram("quord"));
  assert.ok(ran.stdout.startsWith(address), ran.stderr);
  await kill();
}

await runCommand("default-route", async () => {
  must("ip link set dev lo up");
  writeFileSync("/proc/sys/net/ipv6/conf/default/accept_dad", "0");
  writeFileSync("/proc/sys/net/ipv6/conf/default/use_tempaddr", "2");
  for (const [what, commands, host] of NETWORKS) {
    makeNetwork(commands);
    // The system takes a moment to put a new IPv6 address to use.
    await until(() => !must("ip -6 addr").includes("tentative"));
    if (host === undefined) assert.throws(() => withDefaultHost(":8080"), /no default route/, what);
    else assert.equal(withDefaultHost(":8080"), `${host}:8080`, what);
  }
  say(`:8080 has the right host in ${NETWORKS.length} networks`);
  makeNetwork(`${TWO}; ${SIX}`);
  await until(() => !must("ip -6 addr").includes("tentative"));
  await inEachProgram("[2001:db8::7]:8080");
  say("the agent, service run, service drain and register agree on it");
  return [];
});
