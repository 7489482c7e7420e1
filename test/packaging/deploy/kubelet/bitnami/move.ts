/** Types the commands of docs/guides/bitnami.md, there and back, under an application. */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../../lib/binaries.ts";
import { guideCommands } from "../../../../lib/manual/commands.ts";
import { freshDir } from "../../../../lib/processes.ts";
import { needProgram } from "../../../../lib/system-programs.ts";
import { eventually } from "../../../../lib/until.ts";
import type { Namespace } from "../namespace.ts";
import { Application } from "./application.ts";
import {
  type Access,
  chartOf,
  etcdctl,
  etcdImage,
  imageOf,
  install,
  type Layout,
  NAME,
  PASSWORD,
  RELEASE,
} from "./layout.ts";
import { checkConversions, checkRefusedUpgrades } from "./refusals.ts";

const GUIDE = guideCommands("docs/guides/bitnami.md");
const { prepare } = GUIDE("Prepare", ["prepare"]);
const { detach, alone, subchart, check } = GUIDE("Move", ["detach", "alone", "subchart", "check"]);
const { back, forget } = GUIDE("Move back", ["back", "forget"]);

const LATEST: Layout = {
  chart: 12,
  version: "3.6",
  replicas: 3,
  auth: "jwt",
  hasTls: false,
  isSubchart: false,
};
const OLD: Layout = { ...LATEST, chart: 8, version: "3.5" };

export const BITNAMI_PARTS = {
  bitnami: partOf(LATEST, withMistakes),
  "bitnami-subchart": partOf({ ...OLD, auth: "simple", isSubchart: true }, withWrongBlocks),
  "bitnami-tls": partOf({ ...LATEST, hasTls: true }, thereAndBack, restoreSnapshot),
  "bitnami-single": partOf({ ...OLD, auth: "off", replicas: 1 }, toTheFinish),
};

interface Fixture {
  readonly namespace: Namespace;
  readonly layout: Layout;
  readonly access: Access;
  readonly application: Application;
  /** Runs blocks in turn, with the guide's variables and files. */
  readonly type: (...blocks: string[]) => Promise<string>;
}

type Scenario = (fixture: Fixture) => Promise<void>;

/** `afterwards` runs when the application has stopped writing. */
function partOf(layout: Layout, scenario: Scenario, afterwards?: Scenario) {
  return {
    prepare(): Record<string, string> {
      needProgram("jq");
      return { [imageOf(layout)]: etcdImage(layout) };
    },
    async run(namespace: Namespace): Promise<void> {
      const access = await install(namespace, layout);
      await using application = await Application.start(namespace, access);
      const folder = freshDir();
      symlinkSync(join(ROOT, "deploy"), join(folder, "deploy"));
      const start = `cd ${folder}; RELEASE=${RELEASE} NAME=${NAME} CHART=${chartOf(layout)}`;
      const type = (...blocks: string[]) => namespace.sh([start, ...blocks].join(" &&\n"));
      await type("echo 'etcd: {enabled: false}' > external.yaml");
      const fixture = { namespace, layout, access, application, type };
      await scenario(fixture);
      await application.judge();
      await afterwards?.(fixture);
    },
  };
}

async function thereAndBack(fixture: Fixture): Promise<void> {
  await moveThere(fixture);
  await moveBack(fixture);
}

async function moveThere(fixture: Fixture): Promise<void> {
  const { layout, type } = fixture;
  await move(fixture, "quord", [prepare, detach, layout.isSubchart ? subchart : alone]);
  await type(check);
  const pod = await type("kubectl get pod $NAME-0 --output json");
  for (const kept of [/quota-backend-bytes=3221225472"/, /retention=1000000"/, /"revision"/])
    assert.match(pod, kept);
}

const moveBack = (fixture: Fixture): Promise<void> =>
  move(fixture, "etcd", fixture.layout.isSubchart ? [back, forget] : [back]);

/** After the blocks, all pods must run the program, and it must be the same cluster. */
async function move(fixture: Fixture, program: string, blocks: string[]): Promise<void> {
  const { layout, application, type } = fixture;
  const before = await identityOf(fixture);
  await application.through(`to ${program}`, () => type(...blocks));
  const fields = "{range .items[*].status.containerStatuses[0]}{.name} {.ready},{end}";
  const pods = await type(`kubectl get pods --output 'jsonpath=${fields}'`);
  assert.equal(pods, `${program} true,`.repeat(layout.replicas));
  assert.equal(await identityOf(fixture), before);
}

/** The members, the Services' addresses, the volumes, the secrets and the application's object. */
function identityOf({ access, layout, type }: Fixture): Promise<string> {
  const fields = ":metadata.name,:metadata.uid,:spec.clusterIP,:spec.ports[0].nodePort,:data";
  const get = `kubectl get --output 'custom-columns=${fields}'`;
  return type(
    `${etcdctl(access)} member list | cut -d , -f 1-4`,
    `${get} services,persistentvolumeclaims`,
    `${get} secrets $NAME $NAME-jwt-token`,
    ...(layout.isSubchart ? [`${get} configmap app-settings`] : []),
  );
}

async function assertNoUpgrade({ type }: Fixture, ...blocks: string[]): Promise<void> {
  await type(prepare);
  await assert.rejects(type(...blocks));
  assert.match(await type("helm get metadata $RELEASE"), /^REVISION: 1$/m);
}

async function withWrongBlocks(fixture: Fixture): Promise<void> {
  // A refused release leaves this file empty, and its pods are not detached.
  await assertNoUpgrade(fixture, ": > quord.json", subchart);
  await assertNoUpgrade(fixture, detach, alone);
  await move(fixture, "quord", [subchart]);
  await fixture.type(check);
  await moveBack(fixture);
}

/** The first attempt names an image that the node lacks. A JWT from etcd outlasts the second. */
async function withMistakes(fixture: Fixture): Promise<void> {
  const { namespace, access, type } = fixture;
  const post = (path: string, body: object, authorization = ""): Promise<Response> => {
    const request = { method: "POST", headers: { authorization }, body: JSON.stringify(body) };
    return fetch(`${access.url}/v3/${path}`, request);
  };
  await checkConversions(namespace);
  await assertNoUpgrade(fixture, alone);
  const signedIn = await post("auth/authenticate", { name: "root", password: PASSWORD });
  const { token } = (await signedIn.json()) as { token: string };

  const wrong = "--wait=hookOnly --set image.tag=missing,image.pullPolicy=Never";
  await type(prepare, detach, `${alone} ${wrong}`);
  await eventually(async () => assert.match(await type("kubectl get pods"), /ErrImageNeverPull/));
  await moveBack(fixture);

  await moveThere(fixture);
  assert.equal((await post("kv/range", { key: "aw==" }, token)).status, 200);
  assert.equal((await post("kv/range", { key: "aw==" }, "wrong")).status, 401);
  assert.equal((await fetch(`${access.url}/v1/keys/k`)).status, 401);
  await checkRefusedUpgrades(namespace, RELEASE);
  await moveBack(fixture);
}

async function toTheFinish(fixture: Fixture): Promise<void> {
  await thereAndBack(fixture);
  await moveThere(fixture);
  await move(fixture, "quord", ["sed -i /--max-cluster-version/d quord.json", alone]);
  await eventually(async () => {
    const response = await fetch(`${fixture.access.url}/version`);
    assert.match(await response.text(), /"etcdcluster":"3\.7/);
  });
  // A single member of Bitnami's chart could not grow: bitnami/charts#4393.
  const { application, access, type } = fixture;
  await application.through("to three members", () => type(`${alone} --set replicas=3`));
  await eventually(async () => {
    const list = await type(`${etcdctl(access)} member list`);
    assert.equal(list.match(/, started, .*, false$/gm)?.length, 3, list);
  });
}

/** The values of the move also serve for a restore, although the peers have their own authority. */
async function restoreSnapshot({ access, type }: Fixture): Promise<void> {
  const ctl = etcdctl({ ...access, podUrls: [access.url] });
  const before = await type(`${ctl} get k/ --prefix`);
  const withSnapshot = `.restore.snapshot = "/snapshot/db"
    | .extraVolumes += [{name: "snapshot", secret: {secretName: "snapshot"}}]
    | .extraVolumeMounts += [{name: "snapshot", mountPath: "/snapshot"}]`;
  await type(
    `${ctl} snapshot save db`,
    "kubectl create secret generic snapshot --from-file db",
    // Uninstalling Bitnami's chart would delete the secrets.
    detach,
    `${alone} --wait=hookOnly`,
    "helm uninstall $RELEASE",
    "kubectl delete pods,persistentvolumeclaims --all",
    `jq '${withSnapshot}' quord.json | helm install $RELEASE deploy/helm/quord --values - --wait`,
  );
  assert.equal(await eventually(() => type(`${ctl} get k/ --prefix`)), before);
}
