/**
 * A mixed cluster on the files of `quordutl certs`: m1 is quord with `--certs`, m2 is etcd, and m3
 * is of the fixture's kind. Member n has the ports #n for clients and #n+3 for peers.
 */
import { X509Certificate } from "node:crypto";
import { ctlProgram, utlProgram } from "../../lib/binaries.ts";
import { ctl } from "./probes.ts";
import { PATIENT, type Probe, type Scenario } from "./fixture.ts";

const MAKE = `${utlProgram("quord")} certs --out=@/certs --client=app
  m1.example m2.example m3.example far=127.0.0.2`;
const peerUrl = (n: number): string => `https://127.0.0.1:#${n + 3}`;

const member = (n: number): string => `--name=m${n} --data-dir=@/m${n}
  --initial-cluster=${[1, 2, 3].map((i) => `m${i}=${peerUrl(i)}`).join(",")}
  --listen-client-urls=https://127.0.0.1:#${n} --advertise-client-urls=https://127.0.0.1:#${n}
  --listen-peer-urls=${peerUrl(n)} --initial-advertise-peer-urls=${peerUrl(n)}`;

const withEtcdFlags = (n: number): string => `${member(n)}
  --cert-file=@/certs/m${n}.crt --key-file=@/certs/m${n}.key --trusted-ca-file=@/certs/ca.crt
  --peer-cert-file=@/certs/m${n}.crt --peer-key-file=@/certs/m${n}.key --client-cert-auth
  --peer-trusted-ca-file=@/certs/ca.crt --peer-cert-allowed-hostname=localhost`;

const as = (who: string): string =>
  `--cacert @/certs/ca.crt --cert @/certs/${who}.crt --key @/certs/${who}.key`;

/** The statuses of a request to one port of each member, with 000 for a refused connection. */
function statuses(who: string, ports: string, more = ""): Probe {
  return async (fixture) => {
    const urls = ports.split(" ").map((port) => `-o /dev/null https://127.0.0.1:${port}`);
    const line = `curl --http1.1 --noproxy * -s -w %{http_code}, ${as(who)} ${more} ${urls.join(" ")}`;
    return (await fixture.run(line)).stdout;
  };
}
const PEER_PORTS = "#4/version #5/version #6/version";

/** Runs commands of quordctl with `--certs`, and returns what the last one prints. */
function withCerts(...commands: readonly string[]): Probe {
  return async (fixture) => {
    const start = `ETCDCTL_CERTS=@/certs ${ctlProgram("quord")} ${PATIENT} --endpoints=127.0.0.1:#1`;
    let last = "";
    for (const command of commands) last = (await fixture.run(`${start} ${command}`)).stdout;
    return last.trim();
  };
}

const put = (who: string, port: string): Probe =>
  ctl(`CTL ${PATIENT} ${as(who)} --endpoints=127.0.0.1:${port} put a b`, /^OK$|^Error: .*/gm);

/** Renews for 30 days, and returns the days that are left of what m1 shows on both ports. */
const renewal: Probe = async (fixture) => {
  await fixture.run(`${MAKE} --days=30`);
  const days: number[] = [];
  for (const port of ["#1", "#4"]) {
    const pair = "-cert @/certs/m2.crt -key @/certs/m2.key";
    const { stdout } = await fixture.run(`openssl s_client -connect 127.0.0.1:${port} ${pair}`);
    const leftMs = new X509Certificate(stdout).validToDate.getTime() - Date.now();
    days.push(Math.round(leftMs / 86_400_000));
  }
  return days.join(" ");
};

const HEALTH = ctl(
  `CTL ${PATIENT} ${as("root")} --endpoints=127.0.0.1:#1 endpoint health --cluster`,
  /#\d is \w+/g,
);
const HEALTHY = "0 #1 is healthy #2 is healthy #3 is healthy";
const DENIED = "1 Error: etcdserver: permission denied";

export const FOLDER: Scenario = {
  name: "quordutl certs",
  before: MAKE,
  servers: [
    `KIND=quord ${member(1)} --certs=@/certs`,
    `KIND=etcd ${withEtcdFlags(2)}`,
    withEtcdFlags(3),
  ],
  cases: [
    ["endpoint health", HEALTH, HEALTHY],
    ["a member on the peer ports", statuses("m3", PEER_PORTS), "200,200,200,"],
    ["from another address", statuses("far", PEER_PORTS, "--interface 127.0.0.2"), "200,200,200,"],
    ["root on the peer ports", statuses("root", PEER_PORTS), "000,000,000,"],
    ["a client", statuses("app", "#1/version #2/version #3/version"), "200,200,200,"],
    [
      "--certs is root",
      withCerts("user add root --no-password", "auth enable", "user list"),
      "root",
    ],
    ["a client is its user", put("app", "#1"), DENIED],
    ["a member has no rights", put("m2", "#1"), DENIED],
    ["nor has it with etcd", put("m1", "#2"), DENIED],
    ["a renewal needs no restart", renewal, "30 30"],
    ["endpoint health after it", HEALTH, HEALTHY],
  ],
};
