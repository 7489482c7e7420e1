/** The alerts and the dashboard, with promtool and with a Prometheus that scrapes real members. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, renameSync } from "node:fs";
import { basename, join } from "node:path";
import { parse } from "yaml";
import { ctlProgram, ROOT, serverProgram } from "../../lib/binaries.ts";
import { Cluster } from "../../lib/cluster/cluster.ts";
import { say } from "../../lib/cluster/command.ts";
import { Daemon, freshFile } from "../../lib/daemon.ts";
import { Pki } from "../../lib/pki.ts";
import {
  freePort,
  freePortPair,
  freshDir,
  type Member,
  run,
  startMember,
} from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { eventually } from "../../lib/until.ts";

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly annotations: { readonly description: string };
}

interface Dashboard {
  readonly panels: readonly { readonly targets: readonly { readonly expr: string }[] }[];
}

const read = (path: string): string => readFileSync(path, "utf8");

const RULE_FILES = globSync(join(ROOT, "deploy/prometheus/*.rules.yaml"));
const TEST_FILES = globSync(join(ROOT, "deploy/prometheus/*.test.yaml"));
const RULES = RULE_FILES.flatMap((file) => parse(read(file)).groups[0].rules as Rule[]);
const DASHBOARD = JSON.parse(read(join(ROOT, "deploy/grafana/quord.json"))) as Dashboard;

/** The dashboard's queries, with its variables filled in as Grafana does it. */
const QUERIES = DASHBOARD.panels
  .flatMap(({ targets }) => targets)
  .map(({ expr }) => expr.replaceAll("$job", "quord").replaceAll("$__rate_interval", "5m"));

export function checkRules(): void {
  execFileSync(needProgram("promtool"), ["test", "rules", ...TEST_FILES], { timeout: 120_000 });
  const tests = TEST_FILES.map(read).join("");
  for (const { alert, annotations } of RULES) {
    assert.ok(tests.includes(`alertname="${alert}"`), `${alert} has no test`);
    assert.ok(annotations.description, `${alert} does not say what to do`);
  }
  // A chart reads only its own files, and links would break for those who mount one folder.
  for (const file of RULE_FILES) {
    const copy = join(ROOT, "deploy/helm/quord/rules", basename(file));
    assert.equal(read(copy), read(file), `${copy} must be a copy of ${file}`);
  }
  say(`promtool passes the tests of ${RULES.length} alerts`);
}

export async function checkQueries(): Promise<void> {
  // The members read the files for their peers also while their URLs have no TLS.
  const pki = new Pki();
  pki.issue("peer", { until: new Date(Date.now() + 86_400_000) });
  const pair = [
    `--peer-cert-file=${pki.path("peer.crt")}`,
    `--peer-key-file=${pki.path("peer.key")}`,
  ];
  const cluster = await Cluster.start({
    programs: ["quord", "quord", "quord"],
    flags: ["--quota-backend-bytes=1", ...pair],
  });
  const members = cluster.nodes.map(({ endpoint }) => endpoint);
  const [backup, prometheus] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  const waiting = await startWaitingMember();
  const replicated = await startVoterAndReplica();
  const limited = await startLimitedMember();
  const damaged = await startMember("quord");
  renameSync(damaged.dir, `${damaged.dir}.moved`);
  const daemons = [
    waiting.daemon,
    ...replicated.daemons,
    new Daemon(serverProgram("quord"), [
      "backup",
      `--to=${freshDir()}`,
      `--endpoints=${members}`,
      `--metrics-addr=${backup}`,
    ]),
    startPrometheus(prometheus, {
      quord: [...members, waiting.address, replicated.address, limited.endpoint, damaged.endpoint],
      "quord-backup": [backup],
    }),
  ];
  const hasResult = (query: string): Promise<void> =>
    eventually(async () => assert.notEqual(await countResults(prometheus, query), 0, query));
  try {
    // The put raises the alarm NOSPACE, and is counted as a call that failed.
    await eventually(async () => {
      const put = await run(ctlProgram("quord"), [`--endpoints=${members[0]}`, "put", "a", "b"]);
      assert.match(put.stderr, /database space exceeded/);
    });
    // A wrong name could hide in a query that has a fallback, or in an alert that is silent.
    const texts = [...QUERIES, ...RULES.map(({ expr }) => expr)].join("\n");
    const metrics = new Set(texts.match(/\b(?:etcd|quord|process|grpc_server)_\w+/g));
    for (const query of [...metrics, ...QUERIES]) await hasResult(query);
    for (const alert of [
      "QuordHasAnAlarm",
      "QuordIsNearItsQuota",
      "QuordMemberIsDamaged",
      "QuordMemberWaits",
      "QuordCertificateExpires",
      "QuordPrefixIsNearItsKeys",
    ]) {
      await hasResult(`ALERTS{alertname="${alert}"}`);
    }
    say(`Prometheus has all ${metrics.size} metrics, and results for ${QUERIES.length} queries`);
  } finally {
    await Promise.all(daemons.map((daemon) => daemon.stop("SIGKILL")));
    await Promise.all([cluster.stop(), limited.stop(), damaged.stop()]);
  }
}

/** Starts a member whose policy has refused a put. The full cluster cannot store a policy. */
async function startLimitedMember(): Promise<Member> {
  const member = await startMember("quord");
  const put = (key: string, value: string) =>
    run(ctlProgram("quord"), [`--endpoints=${member.endpoint}`, "put", key, value]);
  const policy = { version: 1, prefix: "a/", maxBytes: 1e6, maxKeys: 1, audit: "writes" };
  await put("quord-policies/a", JSON.stringify(policy));
  let count = 0;
  await eventually(async () => assert.match((await put(`a/${count++}`, "b")).stderr, /maxKeys/));
  return member;
}

/** Starts an empty member whose only peer never comes. `address` serves its metrics. */
async function startWaitingMember(): Promise<{ daemon: Daemon; address: string }> {
  const [port, absent] = [await freePortPair(), await freePort()];
  const lines = `waiting=http://127.0.0.1:${port + 1}\nabsent=http://127.0.0.1:${absent}\n`;
  return { daemon: startListed("waiting", lines), address: `127.0.0.1:${port}` };
}

/** `address` serves the voter's metrics. */
async function startVoterAndReplica(): Promise<{ daemons: Daemon[]; address: string }> {
  const [voter, replica] = [await freePortPair(), await freePortPair()];
  const lines = `a=http://127.0.0.1:${voter + 1}\nd=http://127.0.0.1:${replica + 1} replica\n`;
  const daemons = ["a", "d"].map((name) => startListed(name, lines));
  return { daemons, address: `127.0.0.1:${voter}` };
}

function startListed(name: string, lines: string): Daemon {
  return new Daemon(serverProgram("quord"), [
    `--name=${name}`,
    `--members-file=${freshFile("members", lines)}`,
    `--data-dir=${freshDir()}`,
  ]);
}

function startPrometheus(address: string, jobs: Record<string, readonly string[]>): Daemon {
  const config = {
    global: { scrape_interval: "2s", evaluation_interval: "2s" },
    rule_files: RULE_FILES,
    scrape_configs: Object.entries(jobs).map(([job_name, targets]) => ({
      job_name,
      static_configs: [{ targets }],
    })),
  };
  return new Daemon(needProgram("prometheus"), [
    `--config.file=${freshFile("prometheus.yml", JSON.stringify(config))}`,
    `--storage.tsdb.path=${freshDir()}`,
    `--web.listen-address=${address}`,
  ]);
}

/** The number of series that a query gives. Rejects with Prometheus' error. */
async function countResults(address: string, query: string): Promise<number> {
  const url = `http://${address}/api/v1/query?${new URLSearchParams({ query })}`;
  const response = await fetch(url, { signal: AbortSignal.timeout(60_000) });
  if (!response.ok) throw new Error(`${query}: ${await response.text()}`);
  return ((await response.json()) as { data: { result: unknown[] } }).data.result.length;
}
