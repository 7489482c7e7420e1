import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { pipeline } from "node:stream";
import { setTimeout as sleep } from "node:timers/promises";
import { serveDns } from "../../lib/dns.ts";
import { startProxy } from "../../lib/proxy.ts";
import { askAndEnd, isOpen, type Side } from "./side.ts";
import { type Machine, must } from "../../lib/machine.ts";
import { writeOverSlowLink } from "./slow-link.ts";

export interface Scenario {
  readonly name: string;
  /** Returns what a user of one side sees, which must be the same for both sides. */
  readonly see: (side: Side, machine: Machine) => Promise<string>;
  /** The expected result for quord, where quord does more than etcd. */
  readonly quord?: string;
}

const ADVERTISED = "--advertise-client-urls=http://localhost:2379";
const BOTH = ["127.0.0.1 localhost", "::1 localhost ip6-localhost"];
const PORTS = { client: 2379, http: 2378, metrics: 2381, peer: 2380 } as const;

/**
 * Returns the result of `see` while a server with these flags runs, or the reason why it did not
 * start.
 */
async function during(side: Side, flags: readonly string[], see: () => Promise<string>) {
  const server = await side.start(...flags);
  const seen = server.problem ?? (await see());
  await server.stop();
  return seen;
}

/** Which ports a server with these flags opens, in which family. */
const open = (side: Side, ...flags: readonly string[]): Promise<string> =>
  during(side, flags, async () => {
    const seen: string[] = [];
    for (const [name, port] of Object.entries(PORTS)) {
      for (const host of ["127.0.0.1", "::1"])
        if (await isOpen(host, port)) seen.push(`${name} at ${host}`);
    }
    return seen.join(", ");
  });

const everyListenerAt = (host: string): string[] => [
  `--listen-client-urls=http://${host}:${PORTS.client}`,
  `--listen-client-http-urls=http://${host}:${PORTS.http}`,
  `--listen-metrics-urls=http://${host}:${PORTS.metrics}`,
  `--listen-peer-urls=http://${host}:${PORTS.peer}`,
  ADVERTISED,
];

const HOSTS = ["localhost", "0.0.0.0", "[::]", "[::1]", "[::ffff:127.0.0.1]"];

const listening = HOSTS.map((host) => ({
  name: `every listener at ${host}`,
  see: (side: Side) => open(side, ...everyListenerAt(host)),
}));

const withoutIPv6 = HOSTS.slice(0, 3).map((host) => ({
  name: `every listener at ${host}, without IPv6`,
  see: async (side: Side) => {
    must("sysctl -q -w net.ipv6.conf.all.disable_ipv6=1");
    const seen = await open(side, ...everyListenerAt(host));
    must("sysctl -q -w net.ipv6.conf.all.disable_ipv6=0");
    return seen;
  },
}));

const refused = [
  ["--listen-client-urls=http://127.0.0.1:2379,http://localhost:2379", ADVERTISED],
  ["--listen-peer-urls=http://127.0.0.1:2379"],
  ["--listen-metrics-urls=http://localhost:2380"],
  ["--listen-client-urls=http://192.0.2.1:2379", ADVERTISED],
  ["--listen-client-urls=http://127.0.0.1:99999", ADVERTISED],
  ["--listen-client-urls=unix:///no/such/folder/s", ADVERTISED],
].map((flags) => ({ name: `refused: ${flags[0]}`, see: (side: Side) => open(side, ...flags) }));

/** Runs commands of the client, and returns their outcomes. */
async function commands(side: Side, lines: readonly string[]): Promise<string> {
  const ends: string[] = [];
  for (const line of lines) ends.push(`${line}: ${await side.ctl(line)}`);
  return ends.join("\n");
}

/** An address that the scenario gives to this machine. */
const OWN = "198.51.100.7";

/** The addresses from which a member calls a peer on loopback: while it joins, and while it runs. */
async function sourcesOfCalls(side: Side, gates: string): Promise<string> {
  const [own, other] = [`http://${OWN}:2380`, "http://127.0.0.1:2390"];
  const flags = ["--name=m", `--initial-advertise-peer-urls=${own}`, `--feature-gates=${gates}`];
  const peer = createServer((_, response) => response.writeHead(404).end()).listen(
    2390,
    "127.0.0.1",
  );
  const source = async (): Promise<string> => (await once(peer, "connection"))[0].remoteAddress;
  must(`ip addr add ${OWN}/32 dev lo`);
  const joining = source();
  const joins = ["--initial-cluster-state=existing", `--initial-cluster=m=${own},n=${other}`];
  await during(side, [...flags, ...joins], () => joining);
  const running = await during(side, flags, async () => {
    const added = side.ctl(`member add n --learner --peer-urls=${other}`);
    return (await Promise.all([source(), added])).join(", ");
  });
  must(`ip addr del ${OWN}/32 dev lo`);
  peer.close();
  return `${await joining}, ${running}`;
}

const sockets: Scenario[] = [
  ...["SetMemberLocalAddr=true", "SetMemberLocalAddr=false"].map((gates) => ({
    name: `sockets: calls to peers with ${gates}`,
    see: (side: Side) => sourcesOfCalls(side, gates),
  })),
  {
    name: "sockets: two servers on the same ports",
    see: (side) => {
      const flags = [...everyListenerAt("127.0.0.1"), "--socket-reuse-port"];
      return during(side, flags, () => open(side, ...flags));
    },
  },
];

const reached: Scenario[] = [
  {
    name: "the default server by the default endpoint and by localhost",
    see: (side) =>
      during(side, [], () =>
        commands(side, ["put a b", "get a --endpoints=localhost:2379", "get a --endpoints=:2379"]),
      ),
  },
  {
    name: "localhost on a machine with IPv6 alone",
    see: async (side) => {
      must("ip addr del 127.0.0.1/8 dev lo");
      const seen = await during(side, [], () => side.ctl("put a b --endpoints=localhost:2379"));
      must("ip addr add 127.0.0.1/8 dev lo");
      return seen;
    },
    quord: "ok",
  },
  {
    name: "localhost on a machine without /etc/hosts",
    see: (side, machine) => {
      machine.hosts = [];
      return during(side, [], () => side.ctl("put a b --endpoints=localhost:2379"));
    },
    quord: "ok",
  },
  {
    name: "addresses with a zone",
    see: (side) => {
      const peer = "http://[fe80::1%25line0]:2380";
      const flags = [
        "--name=m",
        `--initial-advertise-peer-urls=${peer}`,
        `--initial-cluster=m=${peer}`,
        "--listen-client-urls=http://[::]:2379",
        "--advertise-client-urls=http://[fe80::1%25line0]:2379",
      ];
      const lines = [
        "put a b --endpoints=http://[fe80::1%25line0]:2379",
        "endpoint health --cluster",
      ];
      return during(side, flags, () => commands(side, lines));
    },
  },
  {
    name: "every listener at an address with a zone",
    see: (side) =>
      during(side, everyListenerAt("[fe80::1%25line0]"), () =>
        side.ctl("put a b --endpoints=http://[fe80::1%25line0]:2379"),
      ),
    quord: "ok",
  },
];

const connections: Scenario[] = [
  {
    name: "silence of clients and peers is probed",
    see: (side) =>
      during(side, everyListenerAt("localhost"), async () => {
        const seen: string[] = [];
        for (const [name, port] of Object.entries(PORTS)) {
          const socket = connect(port, "127.0.0.1");
          await new Promise((resolve) => socket.once("connect", resolve));
          const probe = () => /keepalive,\d+/.exec(must(`ss -tnoH sport = :${port}`))?.[0];
          while (probe() === undefined) await sleep(10);
          seen.push(`${name}: ${/29|30/.test(probe()!) ? "after 30 s" : probe()}`);
          socket.destroy();
        }
        return seen.join(", ");
      }),
  },
  {
    name: "a client that has sent its last byte gets its answer",
    see: (side) =>
      during(side, [], async () => {
        const seen: string[] = [];
        for (const path of ["/version", "/metrics", "/no"]) {
          const request = `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
          seen.push(`${path}: ${await askAndEnd(PORTS.client, request)}`);
        }
        const left = () =>
          must(`ss -tnH state connected exclude time-wait sport = :${PORTS.client}`);
        while (left() !== "") await sleep(10);
        return seen.join(", ");
      }),
  },
];

const ZONE = {
  "SRV _etcd-client._tcp.corp.test": ["2379 m.corp.test"],
  "SRV _etcd-server._tcp.corp.test": ["2380 m.corp.test"],
  "A m.corp.test": ["127.0.0.1"],
};

const found: Scenario[] = [
  {
    name: "records of DNS by a short name",
    see: async (side, machine) => {
      const dns = await serveDns(ZONE, "127.0.0.1");
      machine.resolver = ["nameserver 127.0.0.1", "search other.test test"];
      const flags = [
        "--name=m",
        "--discovery-srv=corp",
        "--initial-advertise-peer-urls=http://m.corp.test:2380",
      ];
      const lines = ["put a b --discovery-srv=corp", "get a --discovery-srv=nowhere"];
      const seen = await during(side, flags, () => commands(side, lines));
      machine.resolver = [];
      dns.close();
      const asked = dns.asked.filter((one) => one.startsWith("SRV "));
      return [seen, ...new Set(asked.toSorted())].join("\n");
    },
  },
  {
    name: "the gateway and the grpc-proxy find their members in DNS",
    see: async (side, machine) => {
      const dns = await serveDns(ZONE, "127.0.0.1");
      machine.resolver = ["nameserver 127.0.0.1"];
      const seen = await during(side, [], async () => {
        const answers: string[] = [];
        const flags = ["--discovery-srv=corp.test", "--insecure-discovery"];
        for (const command of ["gateway", "grpc-proxy"] as const) {
          const proxy = await startProxy(command, ["127.0.0.1:1"], { kind: side.kind, flags });
          answers.push(await side.ctl(`put a b --endpoints=${proxy.endpoint}`));
          answers.push(`ends by ${(await proxy.stop()).signal}`);
        }
        return answers.join("\n");
      });
      machine.resolver = [];
      dns.close();
      return seen;
    },
  },
  {
    name: "a server behind a proxy",
    see: async (side, machine) => {
      machine.hosts = [...BOTH, "10.77.0.1 db.corp.test"];
      const asked: string[] = [];
      const proxy = createServer().on("connect", (request, socket) => {
        asked.push(request.url!);
        socket.write("HTTP/1.1 200 OK\r\n\r\n");
        pipeline(socket, connect(PORTS.client, "127.0.0.1"), socket, () => {});
      });
      await new Promise<void>((resolve) => proxy.listen(3128, "127.0.0.1", resolve));
      const env = { HTTPS_PROXY: "http://127.0.0.1:3128", NO_PROXY: "10.0.0.0/8" };
      const ends = await during(side, [], async () => {
        const seen: string[] = [];
        for (const host of ["localhost", "db.corp.test", "10.77.0.1", "192.0.2.1"])
          seen.push(await side.ctl(`put a b --endpoints=${host}:2379`, env));
        return seen.join("\n");
      });
      proxy.close();
      proxy.closeAllConnections();
      return `${ends}\nby the proxy: ${[...new Set(asked)].join(" ")}`;
    },
  },
];

const slow: Scenario = {
  name: "members on a slow link, with addresses that lead nowhere",
  see: (_side, machine) => writeOverSlowLink(machine),
  quord: "ok",
};

export const SCENARIOS: readonly Scenario[] = [
  ...sockets,
  ...reached,
  ...listening,
  ...withoutIPv6,
  ...refused,
  ...connections,
  ...found,
  slow,
];

/** Resets the machine before each scenario. */
export function prepare(machine: Machine): void {
  machine.hosts = BOTH;
}

/** Adds a network interface with an IPv6 address that needs a zone. */
export function addLink(): void {
  must("ip link add name line0 type veth peer name line1");
  for (const end of ["line0", "line1"]) must(`ip link set dev ${end} up`);
  must("ip addr add 10.77.0.1/24 dev line0");
  must("ip -6 addr add fe80::1/64 dev line0 nodad");
}
