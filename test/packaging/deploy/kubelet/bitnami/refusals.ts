/** The releases that must not move, and the values that must not be lost afterwards. */
import assert from "node:assert/strict";
import { say } from "../../../../lib/cluster/command.ts";
import { freshFile } from "../../../../lib/daemon.ts";
import type { Namespace } from "../namespace.ts";
import { NAME } from "./layout.ts";

const SET = ".items[0]";
const POD = `${SET}.spec.template.spec`;
const ETCD = `${POD}.containers[0]`;
const variable = (name: string, value: string): string =>
  `${ETCD}.env += [{name: "ETCD_${name}", value: "${value}"}]`;

/** A change of the StatefulSet or the Service as a filter of jq, and the reason that it gives. */
const CHANGES: readonly (readonly [string, string])[] = [
  [`${ETCD}.name = "quord"`, "not the StatefulSet"],
  ["empty", "not the StatefulSet"],
  [`${SET}.status.readyReplicas -= 1`, "not all pods"],
  [`${SET}.status.updatedReplicas -= 1`, "not all pods"],
  [`del(${SET}.spec.volumeClaimTemplates)`, "would be lost with its pod"],
  [variable("WAL_DIR", "/wal"), "would be lost with its pod"],
  [`${ETCD}.lifecycle.preStop = {}`, "removeMemberOnContainerTermination"],
  [variable("DISASTER_RECOVERY", "yes"), "old snapshot"],
  [`${SET}.spec.persistentVolumeClaimRetentionPolicy.whenDeleted = "Delete"`, "Retain"],
  [".items[1].spec.ports[0].port = 80", "the ports"],
  [variable("LISTEN_CLIENT_URLS", "https://0.0.0.0:2379"), "TLS must be off"],
  [variable("CLIENT_CERT_AUTH", "true"), "tls.crt"],
  [`${ETCD}.envFrom = [{}]`, "extraEnvVarsCM"],
  [`${POD}.containers += [{}]`, "sidecars"],
  ['.items[1].spec.clusterIP = "None"', "headless"],
];

/** Gives our chart's values as JSON, for the installed release after a change by a filter of jq. */
type Convert = (change: string, etcdVersion?: string) => Promise<string>;

/** The installed release must have no TLS. */
export async function checkConversions(namespace: Namespace): Promise<void> {
  const list = await namespace.get(`statefulset/${NAME} service/${NAME}`);
  const file = freshFile("list.json", JSON.stringify(list));
  const convert: Convert = (change, version = "3.6.4") =>
    namespace.sh(`jq '${change}' ${file} |
      jq -n -f deploy/helm/from-bitnami.jq --arg etcd 'etcd Version: ${version}'`);
  await checkRefusedReleases(convert);
  await checkRestoreValues(convert);
}

async function checkRefusedReleases(convert: Convert): Promise<void> {
  for (const [change, reason] of CHANGES)
    await assert.rejects(convert(change), new RegExp(`status 1: cannot move: .*${reason}`));
  await assert.rejects(convert(".", "3.4.37"), /must run etcd 3.5/);
  say("a release that cannot move safely gets no values");
}

async function checkRestoreValues(convert: Convert): Promise<void> {
  const restoreWith = async (authority: string): Promise<unknown> => {
    const files = { TRUSTED_CA: authority, CERT: "/peer/tls.crt", KEY: "/peer/tls.key" };
    const changes = Object.entries(files).map(([of, path]) => variable(`PEER_${of}_FILE`, path));
    return JSON.parse(await convert(changes.join(" | "))).restore;
  };
  assert.deepEqual(await restoreWith("/peer/ca.crt"), { extraArgs: ["--certs=/peer"] });
  assert.equal(await restoreWith("/other/ca.crt"), undefined);
}

export async function checkRefusedUpgrades(namespace: Namespace, release: string): Promise<void> {
  const upgrade = (flags: string): Promise<string> =>
    namespace.sh(`helm upgrade ${release} deploy/helm/quord ${flags}`);
  await assert.rejects(upgrade("--reset-values"), /fullnameOverride cannot change/);
  for (const value of ["adopt.serviceName=other", "adopt.selector.other=label"])
    await assert.rejects(upgrade(`--reuse-values --set ${value}`), /adopt cannot change/);
}
