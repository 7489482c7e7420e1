/**
 * When the members may found a cluster. No pod is ready here, as before the first start, and as
 * after the loss of all volumes.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { say } from "../../lib/cluster/command.ts";
import type { ApiServer } from "./api-server.ts";
import { CHART, postRenderer } from "./helm.ts";
import { Release } from "./release.ts";

const NEXT = { image: { tag: "next" } };
/** The server refuses each workload with these values. */
const REFUSED = { tolerations: [{ key: "store", effect: "NoScheduling" }] };
/** The server refuses only the Job with these. */
const JOB_REFUSED = { auth: { resources: { requests: { memory: "1Gi" } } } };
/** No pod ever runs, so this wait fails. */
const WAIT = "--wait --timeout=1s";

export async function checkFounding(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "founding");
  const jobsAfter = async (values: object): Promise<string[]> => {
    release.apply(values);
    return jobsOf(release);
  };
  assert.deepEqual(await jobsAfter({ replicas: 0 }), []);
  assert.equal((await jobsAfter({ replicas: 3 })).length, 1);
  const [job] = await jobsAfter(NEXT);
  assert.ok(await hasService(release));
  await release.finishJob(job!);
  for (const tag of ["third", "fourth"]) assert.deepEqual(await jobsAfter({ image: { tag } }), []);
  say("upgrades let the members found a cluster until one has answered, and never again");
  release.rollBack(2);
  assert.deepEqual(await release.services(), ["store-quord", "store-quord-members"]);
  assert.deepEqual(await jobsAfter(NEXT), []);
  say("a rollback runs the Job again, but its pod gets no name");
}

export async function checkRefusedInstall(server: ApiServer): Promise<void> {
  const release = await Release.prepare(server, "refused");
  release.driver = "configmap";
  refuse(release);
  assert.ok(await foundsAfterUpgrade(release));
  await release.deleteWorkload("jobs", (await jobsOf(release))[0]!);
  await release.deleteWorkload("statefulsets", "store-quord");
  assert.ok(!(await foundsAfterUpgrade(release)));
  say("a corrected installation founds a cluster, and a deleted Job counts as finished");
}

type Story = (release: Release) => unknown;

/** After each of these, no cluster has existed. */
const FOUNDING_IS_DUE: Readonly<Record<string, Story>> = {
  "refused-twice": (release) => {
    refuse(release);
    refuse(release);
  },
  "refused-atomically": (release) => refuse(release, "--rollback-on-failure"),
  "refused-hook": (release) => refuseHook(release),
  "refused-then-hook": (release) => {
    refuse(release);
    refuseHook(release);
  },
  "timed-out": (release) => timeOut(release),
  "without-hooks": (release) => release.apply({}, CHART, "--no-hooks"),
  "refused-without-hooks": (release) => refuse(release, "--no-hooks"),
  "hook-of-correction": (release) => {
    release.apply({});
    refuseHook(release);
  },
  "refused-correction": (release) => {
    release.apply({});
    refuse(release);
  },
  "back-to-no-replicas": (release) => {
    release.apply({ replicas: 0 });
    refuse(release);
    release.rollBack(1);
  },
  "finished-job-left-behind": async (release) => {
    release.apply({});
    await release.finishJob((await jobsOf(release))[0]!);
    refuse(release);
    release.uninstall();
    assert.equal((await jobsOf(release)).length, 1);
    // Kubernetes gives the times of objects in seconds.
    await sleep(1000);
    refuse(release);
  },
};

export async function checkFailedTries(server: ApiServer): Promise<void> {
  for (const [namespace, story] of Object.entries(FOUNDING_IS_DUE)) {
    const release = await Release.prepare(server, namespace);
    await story(release);
    assert.ok(await foundsAfterUpgrade(release), namespace);
    say(`${namespace}: the next upgrade founds a cluster`);
  }

  const late = await Release.prepare(server, "late");
  timeOut(late);
  await late.finishJob((await jobsOf(late))[0]!);
  // An upgrade to a wrong image fails too, and deletes the Job. Its correction is not refused.
  timeOut(late);
  assert.deepEqual(await jobsOf(late), []);
  assert.ok(!(await foundsAfterUpgrade(late)));
  say("a cluster that has answered after helm gave up is not founded again");

  // These two leave the same objects, although the first may have had a cluster.
  const cleaned = await Release.prepare(server, "cleaned");
  timeOut(cleaned);
  await cleaned.deleteWorkload("jobs", (await jobsOf(cleaned))[0]!);
  const jobless = await Release.prepare(server, "jobless");
  assert.throws(() => jobless.apply(JOB_REFUSED), /memory limit/);
  for (const release of [cleaned, jobless])
    await assert.rejects(foundsAfterUpgrade(release), /cannot tell.*helm uninstall store/);
  cleaned.apply({ recovery: { survivor: "store-quord-1" } }, CHART, "--reuse-values --no-hooks");
  assert.deepEqual(await jobsOf(cleaned), []);
  jobless.uninstall();
  assert.ok(await foundsAfterUpgrade(jobless));
  say("where a cluster may have existed, the chart asks for a new installation");
}

function refuse(release: Release, flags = "--reset-values"): void {
  assert.throws(() => release.apply(REFUSED, CHART, flags), /NoScheduling/);
}

/** Leaves what a run leaves that is cancelled between the deletion and the creation of the hook. */
function refuseHook(release: Release): void {
  const flag = postRenderer("s/clusterIP: None/clusterIP: wrong/");
  assert.throws(() => release.apply({}, CHART, `--reset-values ${flag}`), /Hook.*"wrong"/s);
}

function timeOut(release: Release): void {
  assert.throws(() => release.apply({}, CHART, WAIT), /deadline exceeded|not ready/);
}

/** Whether an upgrade to the default values makes a Job whose pod gets its name in DNS. */
async function foundsAfterUpgrade(release: Release): Promise<boolean> {
  const before = await jobsOf(release);
  release.apply({}, CHART, "--reset-values");
  const hasNewJob = (await jobsOf(release)).some((job) => !before.includes(job));
  assert.equal(await hasService(release), hasNewJob);
  return hasNewJob;
}

async function jobsOf(release: Release): Promise<string[]> {
  const names = (await release.workloads()).map(({ metadata }) => metadata.name);
  return names.filter((name) => name.includes("-found-"));
}

async function hasService(release: Release): Promise<boolean> {
  return (await release.services()).includes("store-quord-founding");
}
