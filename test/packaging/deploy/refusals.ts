/** Installations and upgrades that would split a cluster, and the ways out that the chart names. */
import assert from "node:assert/strict";
import { say } from "../../lib/cluster/command.ts";
import type { ApiServer } from "./api-server.ts";
import { CHART } from "./helm.ts";
import { podsOf, Release } from "./release.ts";

export async function checkOldVolume(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "old-volume");
  await release.createClaim("data-store-quord-2");
  const restoring = {
    replicas: 1,
    backup: { credentialsSecret: "s3" },
    restore: { from: "s3://bucket/old" },
  };
  assert.throws(() => release.apply(restoring), /data-store-quord-2 exists.*another name/);
  for (const values of [{ replicas: 1 }, { members: 2 }])
    assert.throws(() => release.apply(values), /second cluster beside data-store-quord-2.*=3/);
  release.apply({ replicas: 3 });

  const shrunk = await Release.prepare(server, "shrunk");
  for (const ordinal of [0, 2]) await shrunk.createClaim(`data-store-quord-${ordinal}`);
  shrunk.apply({ replicas: 1 });
  say("no cluster is restored or founded beside a volume of the old one");
}

export async function checkAuthority(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "authority");
  const from = (existingSecret: string, name: string | null = null): string =>
    release.apply({ tls: { existingSecret, ...(name && { issuerRef: { name } }) } });
  const refuses = (...source: Parameters<typeof from>): void =>
    assert.throws(() => from(...source), /may have another authority/);
  const authorities = { own: "A\n", same: "A", other: "B\n" };
  for (const [name, ca] of Object.entries(authorities))
    await release.createSecret(name, { "ca.crt": ca });

  from("own");
  for (const secret of ["", "other", "missing"]) refuses(secret);
  refuses("", "issuer");
  from("same");
  await release.removeAnnotation("quord/certificates");
  from("");
  refuses("own");
  from("store-quord-member-tls");
  from("");
  say("the source of certificates changes only with the same authority, or on purpose");
}

export async function checkRecovery(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "recovery");
  const recover = (survivor: string, force: boolean, flag = "--timeout=2m"): string =>
    release.apply(
      { recovery: { survivor, force, takeover: false } },
      CHART,
      `--reuse-values ${flag}`,
    );
  const pods = async (): Promise<string[]> =>
    podsOf((await release.workloads())[0]!).map(({ metadata }) => metadata.name);
  const maxUnavailable = async (): Promise<number | undefined> =>
    (await release.workloads())[0]!.spec.updateStrategy?.rollingUpdate?.maxUnavailable;

  release.apply({});
  for (const pod of (await release.workloads()).flatMap(podsOf)) await release.create(pod);
  await release.report("store-quord-0", "True");
  assert.throws(() => recover("store-quord-1", true), /store-quord-0 is ready/);
  await release.report("store-quord-0", "False");
  // Without a kubelet, the Job that compares the logs never succeeds.
  assert.throws(() => recover("store-quord-1", true, "--timeout=5s"), /pre-upgrade hooks failed/);
  assert.equal((await pods()).length, 3, "no pod stops before the comparison");
  const job = (await release.workloads()).find(({ metadata }) => /compare/.test(metadata.name));
  await release.create(podsOf(job!)[0]!);
  recover("store-quord-1", true, "--no-hooks");
  assert.deepEqual(await pods(), ["store-quord-1"]);
  assert.equal(await maxUnavailable(), 2, "a survivor that is not ready would never restart");
  assert.throws(() => recover("", false), /First upgrade with only recovery.force=false/);
  assert.throws(() => recover("store-quord-2", true), /First upgrade with only/);
  release.apply({ recovery: { survivor: "store-quord-1", force: false, takeover: true } });
  assert.throws(() => recover("", false), /First upgrade with only recovery.takeover=false/);
  await release.report("store-quord-1", "True");
  recover("store-quord-1", false);
  recover("", false);
  assert.deepEqual(await pods(), ["store-quord-0", "store-quord-1", "store-quord-2"]);
  assert.equal(await maxUnavailable(), 1);
  say("a recovery needs a lost quorum, and no pod starts beside one that forces a new cluster");
}
