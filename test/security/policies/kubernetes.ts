/** A controller that has gone wrong floods a real kube-apiserver with one custom resource. */
import assert from "node:assert/strict";
import { say } from "../../lib/cluster/command.ts";
import { metric } from "../../lib/cluster/metrics.ts";
import { Client } from "../../lib/grpc.ts";
import { setPolicy } from "../../lib/cluster/policies.ts";
import { eventually, until } from "../../lib/until.ts";
import { ApiServer } from "../../packaging/deploy/api-server.ts";
import { assertNoAlarm, countKeys, KIB, MIB } from "./calls.ts";

const PREFIX = "/registry/example.com/reports/";
const REPORTS = "/apis/example.com/v1/namespaces/default/reports";
const CORE = "/api/v1/namespaces/default";
const LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases";
const KEYS_MAX = 200;
const FLOODERS = 8;

const REPORT = { apiVersion: "example.com/v1", kind: "Report" };
const DEFINITION = {
  metadata: { name: "reports.example.com" },
  spec: {
    group: "example.com",
    scope: "Namespaced",
    names: { plural: "reports", kind: "Report" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: "object", properties: { text: { type: "string" } } },
        },
      },
    ],
  },
};

export function kubernetes(): Promise<void> {
  const flags = ["--etcd-compaction-interval=2s"];
  return ApiServer.with(async (server, { endpoint }) => {
    const client = new Client(endpoint);
    await server.call(
      "POST",
      "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
      DEFINITION,
    );
    await server.call("POST", `${CORE}/serviceaccounts`, { metadata: { name: "default" } });
    await server.call("POST", LEASES, { metadata: { name: "node" } });
    await eventually(() => server.list(REPORTS));
    await setPolicy(client, "reports", { prefix: PREFIX, maxKeys: KEYS_MAX });

    await createTwice(server);
    const refusals = await flood(server, endpoint);
    assert.equal((await server.list(REPORTS)).length, KEYS_MAX);
    for (const refusal of refusals) assert.match(refusal, /quord: policy reports, maxKeys: /);
    say(
      `pods, leases, events and compactions go on beside ${refusals.length} times ${refusals[0]}`,
    );

    await server.call("DELETE", REPORTS);
    assert.equal((await server.list(REPORTS)).length, KEYS_MAX, "finalizers hold the objects");
    for (const { metadata } of await server.list<{ metadata: { name: string } }>(REPORTS)) {
      await server.call("PATCH", `${REPORTS}/${metadata.name}`, { metadata: { finalizers: null } });
    }
    assert.equal(await countKeys(client, PREFIX), 0);
    say("the flood's objects can be deleted, with their finalizers");

    await setPolicy(client, "reports", { prefix: PREFIX, maxBytes: 4 * MIB });
    await overwrite(server);
    await assertNoAlarm(client);
    client.close();
  }, flags);
}

/** A create that fails must take no room: https://github.com/kubernetes/kubernetes/issues/70563 */
async function createTwice(server: ApiServer): Promise<void> {
  const report = { ...REPORT, metadata: { name: "twice" } };
  await server.call("POST", REPORTS, report);
  await assert.rejects(server.call("POST", REPORTS, report), /AlreadyExists/);
  await server.call("DELETE", `${REPORTS}/twice`);
}

/**
 * Creates reports while other objects are written, until the policy has refused some and the API
 * server has compacted twice since. Resolves with the errors.
 */
async function flood(server: ApiServer, endpoint: string): Promise<string[]> {
  const refusals: string[] = [];
  const report = {
    ...REPORT,
    metadata: { generateName: "report-", finalizers: ["example.com/keep"] },
    text: "v".repeat(KIB),
  };
  let isOver = false;
  const create = async (): Promise<void> => {
    while (!isOver) {
      await server
        .call("POST", REPORTS, report)
        .catch(({ message }: Error) => refusals.push(message));
    }
  };
  const flooders = Array.from({ length: FLOODERS }, create);
  const compactions = new Set<number>();
  let round = 0;
  await until(async () => {
    await writeOthers(server, round++);
    const compacted = await metric(endpoint, "etcd_debugging_mvcc_compact_revision");
    if (refusals.length > 0) compactions.add(compacted);
    return compactions.size > 2;
  }, 300_000).finally(() => (isOver = true));
  await Promise.all(flooders);
  return refusals;
}

/** An event is a key with a lease of the store. */
async function writeOthers(server: ApiServer, round: number): Promise<void> {
  const metadata = { name: `round-${round}` };
  const spec = { containers: [{ name: "app", image: "app" }] };
  const involvedObject = { kind: "Pod", namespace: "default", ...metadata };
  await server.call("POST", `${CORE}/pods`, { metadata, spec });
  await server.call("POST", `${CORE}/events`, { metadata, involvedObject });
  await server.call("PATCH", `${LEASES}/node`, { spec: { holderIdentity: metadata.name } });
}

/** Updates of one object fill `maxBytes`, and the API server's own compaction makes room again. */
async function overwrite(server: ApiServer): Promise<void> {
  const report = { ...REPORT, metadata: { name: "large" } };
  await server.call("POST", REPORTS, report);
  let updates = 0;
  const update = () =>
    server.call("PATCH", `${REPORTS}/large`, { text: `${updates++}`.padEnd(MIB, "v") });
  let refusal = "";
  await until(() =>
    update().then(
      () => false,
      ({ message }: Error) => (refusal = message),
    ),
  );
  assert.match(refusal, /quord: policy reports, maxBytes: /);
  await eventually(update);
  await server.call("DELETE", `${REPORTS}/large`);
  say(`updates go on by themselves after ${refusal}`);
}
