/** Upgrades of a release whose pods exist. `pods/` shows what the controller then does with them. */
import assert from "node:assert/strict";
import { say } from "../../lib/cluster/command.ts";
import type { ApiServer } from "./api-server.ts";
import { CHART, postRenderer } from "./helm.ts";
import { Release } from "./release.ts";

const NEXT = { image: { tag: "next" } };

/** Like `commonLabels` of kustomize, this post-renderer also adds its label to the selectors. */
export async function checkPostRenderer(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "post-rendered");
  const flag = postRenderer(String.raw`s,^( +)app.kubernetes.io/component: .*,&\n\1team: shop,`);
  release.apply({}, CHART, flag);
  assert.match(JSON.stringify(await release.workloads()), /"selector":[^}]{1,200}"team":"shop"/);
  release.apply(NEXT, CHART, flag);
  assert.throws(() => release.apply({ adopt: { serviceName: "other" } }), /adopt cannot change/);
  say("a release upgrades although a post-renderer has changed its selector");
}

export async function checkPasswords(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "passwords");
  const usersAfter = async (users: object): Promise<unknown> => {
    release.apply({ auth: { users } }, CHART, "--reset-values");
    return JSON.parse((await release.configMap("store-quord-apply"))["access.json"]!).users;
  };
  await usersAfter({ job: { generatePassword: true } });
  const roles = ["helm-chart"];
  // The Job of the first upgrade may not have run before the second.
  for (let upgrades = 0; upgrades < 2; upgrades++) {
    assert.deepEqual(await usersAfter({ job: {}, app: {}, old: { keepPassword: true } }), {
      root: { keepPassword: true },
      job: { roles, keepPassword: false },
      app: { roles },
      old: { roles, keepPassword: true },
    });
  }
  const names = (await release.workloads()).map(({ metadata }) => metadata.name);
  await release.finishJob(names.find((name) => name.includes("-apply-"))!);
  // A password that the user has from here on was set by hand.
  assert.deepEqual(await usersAfter({ job: {} }), { root: { keepPassword: true }, job: { roles } });
  say("the chart removes only the passwords that it has set");
}

export async function checkPodsDown(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "pods-down");
  const down = async (...ordinals: number[]): Promise<void> => {
    for (const one of [0, 1, 2])
      await release.report(`store-quord-${one}`, ordinals.includes(one) ? "False" : "True");
  };
  release.apply({ replicas: 5 });
  await release.startPods();
  assert.throws(() => release.apply({ ...NEXT, replicas: 3 }), /quorum.*an upgrade of its own/);
  release.apply({ replicas: 3 });

  await down(0);
  const refusal = /quorum: it restarts store-quord-1 while the cluster lacks store-quord-0/;
  assert.throws(() => release.apply(NEXT), refusal);
  assert.doesNotMatch(release.apply({ tls: { generation: 1 } }), /delete pod/);
  const notes = release.apply({ ...NEXT, updateStrategy: "OnDelete" });
  assert.match(notes, /delete pod --namespace pods-down store-quord-0\n/);
  assert.throws(() => release.apply({ updateStrategy: "RollingUpdate" }), refusal);
  await down(2);
  assert.match(release.apply({ updateStrategy: "RollingUpdate" }), /pods-down store-quord-2\n/);
  await down(0, 1, 2);
  assert.match(release.apply({}), /delete pod .* store-quord-0 store-quord-1 store-quord-2\n/);
  say(
    "no upgrade stops a pod that the quorum needs, and a corrective one names the pods to delete",
  );
}

export async function checkLastingSettings(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "lasting");
  await release.createClaim("data-store-quord-0");
  const notes = release.apply({
    restore: { snapshot: "/snapshots/a.db" },
    console: { enabled: true },
    auth: { users: { app: {}, alice: { generatePassword: true } } },
  });
  assert.match(notes, /nothing is restored if .* has data: data-store-quord-0/);
  await release.startPods();
  const secrets = async (): Promise<object> => [
    await release.certificates(),
    await release.secret("store-quord-user-alice-password"),
  ];
  const installed = await secrets();
  assert.throws(() => release.apply({ restore: { snapshot: "/b.db" } }), /replaces no data/);
  for (const fullnameOverride of ["", "store-quord"])
    assert.throws(() => release.apply({ nameOverride: "kv", fullnameOverride }), /cannot change/);
  // The server would refuse this if the Job kept its name.
  assert.doesNotMatch(release.apply(NEXT), /WARNING/);

  release.apply({ replicas: 0 });
  for (const { spec } of await release.workloads()) assert.equal(spec.replicas, 0);
  assert.equal((await release.members()).length, 3);
  assert.throws(() => release.apply({ replicas: 1 }), /lose the quorum/);
  release.apply({ replicas: 3 });
  assert.deepEqual(await secrets(), installed);

  release.apply({ auth: { users: { app: null } } }, CHART, "--reset-then-reuse-values");
  await assert.rejects(release.secret("store-quord-user-app-tls"), /not found/);
  say("a restore's values, the names and the users' secrets last through upgrades and replicas=0");
}
