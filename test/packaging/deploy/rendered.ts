/** What `helm template` makes of the values. No cluster takes part. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { utlProgram } from "../../lib/binaries.ts";
import { say } from "../../lib/cluster/command.ts";
import { freshFile } from "../../lib/daemon.ts";
import { freshDir } from "../../lib/processes.ts";
import { needProgram } from "../../lib/system-programs.ts";
import { CHART, helm, type Manifest, render } from "./helm.ts";

interface WithData {
  readonly data: Readonly<Record<string, string>>;
}

/** Values that turn on each optional object. */
export const PRODUCTION = {
  fullnameOverride: "kv",
  auth: {
    roles: { shop: { readWrite: ["shop/"] } },
    users: {
      "Shop: EU": { roles: ["shop"] },
      alice: { roles: ["root"], passwordSecret: "alice" },
      bob: { passwordSecret: "bob", certificate: true },
    },
    prune: true,
  },
  policies: { shop: { prefix: "shop/", maxBytes: 2 ** 26 } },
  backup: { enabled: true, destination: "s3://bucket/new", credentialsSecret: "s3" },
  restore: { snapshot: "s3://bucket/etcd.db" },
  service: { type: "LoadBalancer", nodePort: 32379, loadBalancerSourceRanges: ["192.0.2.0/24"] },
  serviceAccount: { create: true, annotations: { team: "platform" } },
  networkPolicy: {
    enabled: true,
    clientsFrom: [{ podSelector: { matchLabels: { app: "shop" } } }],
  },
  serviceMonitor: { enabled: true, interval: "15s", labels: { release: "prometheus" } },
  prometheusRule: { enabled: true },
};

/** Without a cluster, the chart needs a source of certificates. */
export const ISSUED = { tls: { issuerRef: { name: "ca" } } };

export function checkRendered(): void {
  const folder = freshDir();
  execFileSync(utlProgram("quord"), ["certs", "localhost", `--out=${folder}`], { stdio: "pipe" });
  const [cert, key] = ["ca.crt", "ca.key"].map((file) => readFileSync(join(folder, file), "utf8"));
  const tls = { authority: { cert, key }, extraHosts: ["192.0.2.7", "2001:db8::7", "kv.example"] };
  const objects = render({ ...PRODUCTION, tls });
  checkCertificates(objects, new X509Certificate(cert!));
  checkAccessFile(objects);
  checkNetworkPolicy(objects);
  checkAlerts(objects);
  checkJobName();
  checkNothingIsInvented();

  const managed = { auth: { users: { shop: {} } } };
  const text = (values: object): string =>
    helm(["template", "store", CHART], { ...ISSUED, ...values });
  const first = text(managed);
  assert.equal(text(managed), first);
  assert.doesNotMatch(first, /WARNING/);
  assert.match(text({ quotaBytes: 2 ** 32 }), /WARNING: storage.size=8Gi is too small.* 9Gi/);
  say("with an issuer each rendering is the same, and a quota beyond the volume gets a warning");
  assert.doesNotMatch(first, /- --fair-shares/);
  assert.match(text({ fairShares: true }), /- --fair-shares\n/);
  assert.doesNotMatch(first, /- --compact-on-low-space/);
  assert.match(text({ compactOnLowSpace: false }), /- --compact-on-low-space=false\n/);
}

function checkNothingIsInvented(): void {
  assert.throws(() => render({}), /would make a new authority.*Set tls.authority/);
  const auth = { users: { alice: { generatePassword: true } } };
  assert.throws(() => render({ ...ISSUED, auth }), /"alice" a new password.*passwordSecret/);
  say("without a cluster, the chart makes no authority and no password");
  const { data } = find<WithData>(render(ISSUED), "ConfigMap", "store-quord-apply");
  assert.deepEqual(JSON.parse(data["access.json"]!), { users: {} });
  say("without a cluster, the Job also runs when the last user may have been removed");
}

function find<T>(objects: readonly Manifest[], kind: string, prefix: string): T {
  const found = objects.find((one) => one.kind === kind && one.metadata.name.startsWith(prefix));
  return (found ?? assert.fail(`no ${kind} ${prefix}`)) as T;
}

function checkCertificates(objects: readonly Manifest[], ca: X509Certificate): void {
  const [member, shop, bob] = ["kv-member-tls", "kv-user-shop-eu-", "kv-user-bob-tls"].map(
    (name) => new X509Certificate(atob(find<WithData>(objects, "Secret", name).data["tls.crt"]!)),
  );
  for (const one of [member, shop, bob]) assert.ok(one!.verify(ca.publicKey));
  for (const address of ["192.0.2.7", "2001:db8::7"]) assert.ok(member!.checkIP(address), address);
  assert.ok(member!.checkHost("kv.example"));
  // With a member's host name, an application could use the peer port.
  assert.deepEqual([shop!.subject, shop!.subjectAltName], ["CN=Shop: EU", undefined]);
  assert.throws(() => find(objects, "Secret", "kv-user-alice-tls"), /no Secret/);
  say("the given authority signs for the members' names and addresses, and for each application");
}

function checkAccessFile(objects: readonly Manifest[]): void {
  const { data } = find<WithData>(objects, "ConfigMap", "kv-apply");
  assert.deepEqual(JSON.parse(data["access.json"]!), {
    roles: { ...PRODUCTION.auth.roles, "helm-chart": {} },
    policies: PRODUCTION.policies,
    users: {
      root: { keepPassword: true },
      "Shop: EU": { roles: ["shop", "helm-chart"] },
      alice: { roles: ["root", "helm-chart"], passwordFile: "/etc/quord/user-alice/password" },
      bob: { roles: ["helm-chart"], passwordFile: "/etc/quord/user-bob/password" },
    },
  });
}

/** The server refuses a change to a Job's pod, and a chart from Git changes within one version. */
function checkJobName(): void {
  const changed = freshDir();
  cpSync(CHART, changed, { recursive: true });
  const file = join(changed, "Chart.yaml");
  writeFileSync(file, readFileSync(file, "utf8").replace(/^appVersion.*/m, "appVersion: 99.0.0"));
  const values = { ...ISSUED, auth: { users: { shop: {} } } };
  const nameIn = (chart: string): string =>
    /store-quord-apply-\w+/.exec(helm(["template", "store", chart], values))![0];
  assert.notEqual(nameIn(changed), nameIn(CHART));
  say("a Job with another pod has another name");
}

function checkNetworkPolicy(objects: readonly Manifest[]): void {
  const { spec } = find<{ spec: { ingress: object } }>(objects, "NetworkPolicy", "kv");
  const own = { "app.kubernetes.io/name": "quord", "app.kubernetes.io/instance": "store" };
  const pods = (matchLabels: object): object => ({ podSelector: { matchLabels } });
  const podsOfComponent = (name: string): object =>
    pods({ ...own, "app.kubernetes.io/component": name });
  assert.deepEqual(spec.ingress, [
    { ports: [{ port: 2380 }], from: [podsOfComponent("member"), podsOfComponent("recovery")] },
    { ports: [{ port: 2379 }], from: [pods(own), pods({ app: "shop" })] },
    { ports: [{ port: 2381 }] },
  ]);
}

/** This release and another one each have a member that is down. Only the other has a backup. */
function checkAlerts(objects: readonly Manifest[]): void {
  type Monitor = { spec: { endpoints: [{ relabelings: [{ replacement: string }] }] } };
  const [job, backupJob] = ["kv-member", "kv-backup"].map(
    (name) =>
      find<Monitor>(objects, "ServiceMonitor", name).spec.endpoints[0].relabelings[0].replacement,
  );
  const { spec } = find<{ spec: object }>(objects, "PrometheusRule", "kv");
  const input_series = [
    `up{job="${job}"}`,
    'up{job="other/kv/quord"}',
    'quord_backup_age_seconds{job="other/kv/quord-backup"}',
  ].map((series) => ({ series, values: "0x20" }));
  const alerts = { MemberIsDown: job, ClusterIsDown: job, BackupIsMissing: backupJob };
  const exp_samples = Object.entries(alerts).map(([name, of]) => ({
    labels: `{alertname="Quord${name}", job="${of}"}`,
    value: 1,
  }));
  const query = { expr: "count by (alertname, job) (ALERTS)", eval_time: "15m", exp_samples };
  const tests = [{ interval: "1m", input_series, promql_expr_test: [query] }];
  const rule_files = [freshFile("rules.yaml", JSON.stringify(spec))];
  const file = freshFile("test.yaml", JSON.stringify({ rule_files, tests }));
  execFileSync(needProgram("promtool"), ["test", "rules", file], { timeout: 120_000 });
  say("the release's rules raise its own alerts, and not those of another release");
}
