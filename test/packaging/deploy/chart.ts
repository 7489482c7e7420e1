/** The chart, installed and upgraded by helm against a real API server. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { QUORD_VERSION } from "../../../src/common/command-line/version.ts";
import { say } from "../../lib/cluster/command.ts";
import { freshDir } from "../../lib/processes.ts";
import { eventually } from "../../lib/until.ts";
import { ApiServer } from "./api-server.ts";
import { checkFailedTries, checkFounding, checkRefusedInstall } from "./founding.ts";
import { CHART, render } from "./helm.ts";
import { checkAuthority, checkOldVolume, checkRecovery } from "./refusals.ts";
import { podsOf, Release } from "./release.ts";
import { checkRendered, ISSUED, PRODUCTION } from "./rendered.ts";
import {
  checkLastingSettings,
  checkPasswords,
  checkPodsDown,
  checkPostRenderer,
} from "./upgrades.ts";

/** With this gate the server keeps, and fills in, one more field of a StatefulSet. */
const GATES = ["--feature-gates=MaxUnavailableStatefulSet=true"];

const BACKUP = { enabled: true, destination: "s3://bucket/store", credentialsSecret: "s3" };

/** Values that each chart since the first must take. */
const VARIANTS: Readonly<Record<string, object>> = {
  everything: {
    replicas: 5,
    image: { repository: "registry.example/quord", tag: "latest" },
    imagePullSecrets: [{ name: "registry" }],
    clusterDomain: "cluster.example",
    storage: { size: "20Gi", className: "fast" },
    quotaBytes: 8 * 2 ** 30,
    compactionRetention: 0,
    expectedClusterId: "cdf818194e3a8c32",
    extraArgs: ["--log-level=warn", "--force-new-cluster=false"],
    extraEnv: [{ name: "TZ", value: "UTC" }],
    extraVolumes: [{ name: "jwt", secret: { secretName: "jwt" } }],
    extraVolumeMounts: [{ name: "jwt", mountPath: "/etc/quord/jwt" }],
    tls: { extraHosts: ["store.example"] },
    backup: { ...BACKUP, encryptionSecret: "key", extraArgs: ["--retention=24h"] },
    console: { enabled: true, extraArgs: ["--read-only"] },
    antiAffinity: "required",
    topologySpreadConstraints: [
      { maxSkew: 1, topologyKey: "zone", whenUnsatisfiable: "DoNotSchedule" },
    ],
    priorityClassName: "system-cluster-critical",
    nodeSelector: { disk: "ssd" },
    tolerations: [{ key: "store", operator: "Exists" }],
    podAnnotations: { "prometheus.io/scrape": "true" },
    podLabels: { team: "platform" },
  },
  plain: {
    replicas: 1,
    tls: { enabled: false },
    extraEnv: [{ name: "ETCD_FORCE_NEW_CLUSTER", value: "false" }],
    backup: { ...BACKUP, encryptionSecret: "key" },
    restore: { from: "s3://bucket/old", at: "2026-03-01 10:05 UTC" },
    console: { enabled: true, externalUrl: "https://console.example/" },
  },
  "own-secrets": {
    extraVolumes: [{ name: "tmp", emptyDir: {} }],
    extraVolumeMounts: [{ name: "tmp", mountPath: "/tmp" }],
    tls: { existingSecret: "members", existingConsoleSecret: "console" },
    console: { enabled: true },
    podSecurityContext: { runAsUser: null, runAsGroup: null, fsGroup: null },
  },
  "cert-manager": {
    tls: { issuerRef: { name: "ca", kind: "ClusterIssuer" } },
    console: { enabled: true },
  },
};

const MISTAKES: readonly (readonly [values: object, message: RegExp])[] = [
  [{ replicaCount: 5 }, /replicaCount/],
  [{ replicas: -1 }, /replicas/],
  [{ members: 5 }, /more than replicas/],
  [{ backup: { ...BACKUP, destination: "/var/backups" } }, /destination/],
  [{ restore: { from: "s3://bucket/old" } }, /credentialsSecret/],
  [{ restore: { from: "s3://bucket/old", snapshot: "/old.db" } }, /either/],
  [{ auth: { users: { shop: { roles: ["shpo"] } } } }, /"shpo", which is not in auth.roles/],
  [{ auth: { users: { shop: { password: "secret" } } } }, /password/],
  [{ auth: { users: { shop: { passwordSecret: "a", keepPassword: true } } } }, /leave out/],
  [{ auth: { users: { shop: {} } }, tls: { enabled: false } }, /needs tls.enabled/],
  [{ auth: { roles: { "helm-chart": {} } } }, /Choose another name/],
  [{ prometheusRule: { enabled: true } }, /needs serviceMonitor/],
  [{ extraArgs: ["--force-new-cluster"] }, /throw the others out.*recovery.survivor/],
  [{ extraArgs: ["-force-new-cluster=1"] }, /throw the others out/],
  [{ extraEnv: [{ name: "ETCD_FORCE_NEW_CLUSTER", valueFrom: {} }] }, /throw the others out/],
  [{ recovery: { takeover: true } }, /needs recovery.survivor/],
  [
    {
      recovery: { survivor: "store-quord-1", takeover: true },
      expectedClusterId: "cdf818194e3a8c32",
    },
    /unset expectedClusterId/,
  ],
  [{ recovery: { force: true } }, /needs recovery.survivor/],
  [{ recovery: { survivor: "store-quord-3" } }, /one of the members' pods/],
  [{ tls: { existingSecret: "a", issuerRef: { name: "b" } } }, /either/],
  [{ tls: { existingSecret: "a" }, console: { enabled: true } }, /existingConsoleSecret/],
  [{ tls: { enabled: false }, console: { enabled: true } }, /externalUrl/],
];

export async function checkChart({ isQuick }: { readonly isQuick: boolean }): Promise<void> {
  const { appVersion } = parse(readFileSync(join(CHART, "Chart.yaml"), "utf8"));
  assert.equal(appVersion, QUORD_VERSION, "the version in Chart.yaml");
  const mistakes = isQuick ? MISTAKES.slice(0, 1) : MISTAKES;
  for (const [values, message] of mistakes)
    assert.throws(() => render({ ...ISSUED, ...values }), message);
  say("helm refuses wrong values");
  checkConsole();
  checkOwnCerts();
  checkRendered();
  await ApiServer.with(async (server) => {
    await checkVariants(server);
    await checkScaling(await Release.prepare(server, "scaling"));
    await checkPostRenderer(server);
    await checkPodsDown(server);
    await checkLastingSettings(server);
    await checkRecovery(server);
    await checkFounding(server);
    await checkRefusedInstall(server);
    await checkPasswords(server);
    if (isQuick) return;
    await checkFailedTries(server);
    await checkUpgrades(await Release.prepare(server, "upgrades"));
    for (const check of [checkOldVolume, checkAuthority]) await check(server);
  }, GATES);
}

/** A service would hide the pods that are not ready, and those are the ones that wait. */
export function checkConsole(): void {
  const objects = render({ ...ISSUED, console: { enabled: true } });
  const deployment = JSON.stringify(objects.find(({ kind }) => kind === "Deployment"));
  const urls = [0, 1, 2].map(
    (n) => `https://store-quord-${n}.store-quord-members.default.svc.cluster.local:2379`,
  );
  assert.equal(/"--endpoints=([^"]*)"/.exec(deployment)?.[1], urls.join());
  say("the console calls each member by its own name");
}

/** The tools refuse a second `--certs`, and a restore after a move from Bitnami needs its own. */
function checkOwnCerts(): void {
  const certsOf = (extraArgs: readonly string[] | null): string[] => {
    const restore = { from: "s3://bucket/old", extraArgs };
    const objects = render({ ...ISSUED, backup: { ...BACKUP, extraArgs }, restore });
    const pods = objects.map((object) => JSON.stringify(object));
    return pods.flatMap((pod) => pod.match(/(?<="--certs=)[^"]*/g) ?? []).sort();
  };
  const usual = certsOf(null);
  const own = certsOf(["--certs=/own"]);
  assert.equal(own.length, usual.length);
  assert.equal(own.filter((folder) => folder === "/own").length, 2);
  say("--certs in the extra arguments takes the place of the chart's own");
}

/** No operator is installed. This lets the server store any object of the kind, unchecked. */
async function defineKind(server: ApiServer, group: string, kind: string): Promise<void> {
  const plural = `${kind.toLowerCase()}s`;
  const openAPIV3Schema = { type: "object", "x-kubernetes-preserve-unknown-fields": true };
  const versions = [{ name: "v1", served: true, storage: true, schema: { openAPIV3Schema } }];
  await server.call("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", {
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: "Namespaced", names: { kind, plural }, versions },
  });
  await eventually(async () => assert.ok((await server.call("GET", "/apis")).includes(group)));
  await eventually(() => server.call("GET", `/apis/${group}/v1/${plural}`));
}

async function checkVariants(server: ApiServer): Promise<void> {
  await defineKind(server, "cert-manager.io", "Certificate");
  await defineKind(server, "monitoring.coreos.com", "ServiceMonitor");
  await defineKind(server, "monitoring.coreos.com", "PrometheusRule");
  const production = { ...PRODUCTION, fullnameOverride: "x".repeat(63) };
  for (const [namespace, values] of Object.entries({ ...VARIANTS, production })) {
    // helm allows 53 characters, and dots.
    const name = namespace === "everything" ? "long.name-".padEnd(53, "x") : "store";
    const release = await Release.prepare(server, namespace, name);
    release.apply(values);
    const pods = (await release.workloads()).flatMap(podsOf);
    const unrestricted = { ...pods[0]!, spec: { ...pods[0]!.spec, securityContext: {} } };
    await assert.rejects(release.create(unrestricted), /violates PodSecurity/);
    for (const pod of pods) await release.create(pod);
    say(`${namespace}: the server accepts the objects, and the pods as restricted`);
  }
}

async function checkScaling(release: Release): Promise<void> {
  /** A change of these would restart pods, or shut clients out. */
  const lasting = async (): Promise<unknown> => [
    await release.certificates(),
    (await release.workloads())[0]!.spec.template,
  ];
  const report = async (status: "True" | "False", ...ordinals: number[]): Promise<void> => {
    for (const ordinal of ordinals) await release.report(`store-quord-${ordinal}`, status);
  };
  const refuses = (replicas: number, count: string): void =>
    assert.throws(() => release.apply({ replicas }), RegExp(`lose the quorum: ${count} voters`));

  release.apply({});
  const installed = await lasting();
  refuses(1, "1 of 3");
  assert.throws(() => release.apply({ members: 1 }), /none of the pods that stay is ready/);
  assert.equal((await release.members()).length, 3);

  release.apply({ replicas: 5 });
  await assertCertified(release);
  for (const pod of (await release.workloads()).flatMap(podsOf)) await release.create(pod);
  await report("True", 0, 2, 3, 4);
  refuses(3, "2 of 5");
  await report("True", 1);
  release.apply({ replicas: 3 });

  release.apply({ members: 1 });
  refuses(1, "1 of 3");
  await report("False", 1, 2);
  release.apply({ replicas: 1, members: 0 });
  assert.equal((await release.members()).length, 1);
  release.apply({ replicas: 3 });
  assert.equal((await release.members()).length, 3);
  assert.deepEqual(await lasting(), installed);
  say("3, 5, 3, 1, 3 replicas: certificates and pods stay, and no step may cost the quorum");
}

/** The members' certificate is from the release's authority, and valid for each listed host. */
async function assertCertified(release: Release): Promise<void> {
  const secrets = await release.certificates();
  const [ca, member] = ["store-quord-ca", "store-quord-member-tls"].map(
    (name) => new X509Certificate(atob(secrets[name]!["tls.crt"]!)),
  );
  assert.ok(member!.verify(ca!.publicKey));
  for (const line of await release.members()) {
    assert.ok(member!.checkHost(new URL(line.split("=")[1]!).hostname), line);
  }
}

async function checkUpgrades(release: Release): Promise<void> {
  const renewedBy = async (change: () => void): Promise<string[]> => {
    const before = await release.certificates();
    change();
    const after = await release.certificates();
    await assertCertified(release);
    return Object.keys(after).filter(
      (name) => after[name]!["tls.crt"] !== before[name]?.["tls.crt"],
    );
  };
  release.apply({});
  assert.throws(() => release.apply({ tls: { enabled: false } }), /cannot change/);
  assert.throws(() => release.apply({ replicas: 5, storage: { size: "9Gi" } }), /cascade=orphan/);
  assert.equal((await release.members()).length, 3);

  const next = freshDir();
  cpSync(CHART, next, { recursive: true });
  const versioned = readFileSync(join(next, "Chart.yaml"), "utf8");
  writeFileSync(join(next, "Chart.yaml"), versioned.replaceAll(QUORD_VERSION, "99.0.0"));
  assert.deepEqual(await renewedBy(() => release.apply({}, next)), []);

  await release.deleteSecret("store-quord-admin-tls");
  assert.deepEqual(await renewedBy(() => release.apply({})), ["store-quord-admin-tls"]);
  const tls = { extraHosts: ["store.example"] };
  assert.deepEqual(await renewedBy(() => release.apply({ tls })), ["store-quord-member-tls"]);
  const all = ["store-quord-admin-tls", "store-quord-member-tls"];
  assert.deepEqual(await renewedBy(() => release.apply({ tls: { generation: 1 } })), all);
  const authority = { cert: "another", key: "another" };
  assert.throws(() => release.apply({ tls: { authority } }), /not the authority in the secret/);
  say("a later chart keeps the certificates, and renewals keep the authority");
}
