/** Files of the agent: what it registers, answers and passes on. Templates are a part of their own. */
import { Resolver } from "node:dns/promises";
import { request } from "../endpoints/wire.ts";
import { Fixture } from "./fixture.ts";
import { onEachBuild, type Part } from "./part.ts";
import type { Recording } from "./recording.ts";
import { recordRequests } from "./requests/http.ts";

/** The member stands in for the service that is checked. */
const FILE = `
cluster: {endpoints: [localhost:2379], lease-ttl: 1m}
state-dir: state
services:
  - {name: api, address: ":8080", tags: [v1.10, no], metadata: {zone-id: 007}}
  - {name: api, address: "[::1]:8080"}
  - {name: named, address: listed.test:80}
  - {name: http, address: &member 127.0.0.1:2379,
     check: {http: /version, interval: 1m, headers: {A: b}}}
  - {name: missing, address: *member, check: {http: "http://localhost:2379/none", interval: 1m}}
  - {name: moved, address: *member, check: {http: /v3, interval: 1m}}
  - {name: tcp, address: *member, check: {tcp: true, interval: 1m, failures: 1, passes: 3}}
  - {name: closed, address: *member, check: {tcp: ":1", interval: 1m}}
  - {name: grpc, address: *member, check: {grpc: true, interval: 1m30s, timeout: 1m}}
  - {name: command, address: *member,
     check: {command: [sh, -c, "echo no disk; exit 1"], interval: 1m}}
dns: {ttl: 5s}
http: {listen: [127.0.0.1:8500, "unix:agent.sock"], hosts: [agent.test]}
proxy: {namespace: shop/}
`;
const INSTANCES = FILE.match(/\{name: /g)!.length;
const SERVICES = new Set(FILE.match(/(?<=\{name: )\w+/g));

/** Files that `--check` takes. */
const VALID = [
  "dns:",
  "\ufefflog-level: debug\r\nhttp:\r\n  cors: [https://shop.test]\r\n",
  'dns: {listen: [127.0.0.1:53, "[::1]:53"], domain: quord.test, max-addresses: 1}',
  "{cluster: {endpoints: unix:member.sock, user: app, password: 007}, dns: {}}",
  "{cluster: {endpoints: [https://localhost:2379], tls: {server-name: a, insecure-skip-tls-verify: true}}, proxy: {listen-addr: 127.0.0.1:2479}}",
  "services: [{name: a, address: localhost:443, check: {grpc: :444, service: b, tls: {}, interval: 100ms}}]",
];

const QUESTIONS = [
  "A api",
  "AAAA api",
  "SRV api",
  "SRV _api._tcp",
  "A v1.10.API",
  "A 10-0-0-7.addr",
  "SRV named",
  "A named",
  "A closed",
  "A none",
];

const AGENT = "127.0.0.1:8500";

export const AGENT_FILES: Part = {
  name: "agent",
  since: "41e0e260",
  accepted: [
    {
      until: "41e0e260",
      name: /services\/moved.*\.reason$/,
      after: /status 307 to /,
      reason: "The text for people also names the target of the redirect.",
    },
    {
      until: "41e0e260",
      name: /^DNS A named$/,
      before: /ENODATA/,
      reason: "An instance with a host name was missing from the addresses of its service.",
    },
  ],
  run: onEachBuild(async (build) => {
    await using fixture = new Fixture(build);
    await fixture.show(
      ...VALID.map(
        (file) => `echo '${file}' > valid.yaml; quord agent --config valid.yaml --check`,
      ),
    );
    await fixture.serve();
    await recordRunningAgent(fixture);
    // The instances are registered in the order in which their checks end.
    return fixture.results.masked(/\.revision$/);
  }),
};

async function recordRunningAgent(fixture: Fixture): Promise<void> {
  fixture.write({ "agent.yaml": FILE });
  await fixture.spawn("quord agent --config agent.yaml").until(async () => {
    const { body } = await request(AGENT, { path: "/v1/prometheus" });
    return (
      body.match(/"targets"/g)?.length === INSTANCES &&
      (await request(AGENT, { path: "/health" })).status === 200
    );
  });
  await recordRequests(fixture.results, AGENT, [
    ...["/readyz", "/v1/prometheus?service=closed", "/v1/prometheus?service=api"].map((path) => ({
      path,
    })),
    ...[...SERVICES].map((name) => ({ path: `/v1/services/${name}?health=any` })),
    ...["agent.test", "other.test"].map((host) => ({
      path: "/v1/services",
      fields: [`Host: ${host}`],
    })),
  ]);
  await recordAnswers(fixture.results);
  await fixture.show(
    "quordctl get services/api/10.0.0.7:8080 --print-value-only",
    "quordctl --endpoints 127.0.0.1:23790 put workers 8",
    "curl -fsS --unix-socket agent.sock localhost/v1/keys/shop/workers",
  );
  fixture.results.addMetrics("/metrics", (await request(AGENT, { path: "/metrics" })).body);
}

async function recordAnswers(results: Recording): Promise<void> {
  const resolver = new Resolver();
  resolver.setServers(["127.0.0.1:8600"]);
  for (const question of QUESTIONS) {
    const [type, name] = question.split(" ");
    const answer = await resolver.resolve(`${name}.service.internal`, type!).then(
      (records) =>
        [records]
          .flat()
          .map((record) => JSON.stringify(record))
          .toSorted()
          .join(" "),
      (error: NodeJS.ErrnoException) => error.code!,
    );
    results.add(`DNS ${question}`, answer);
  }
}
