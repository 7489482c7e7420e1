import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { hash } from "node:crypto";
import type { Locator, Page } from "playwright-core";
import type { ClusterInfo, SpaceStep } from "../../../../src/apps/console/api/cluster-types.ts";
import { type Client, connect, op } from "../../../../src/client/sdk/index.ts";
import { ctlProgram } from "../../../lib/binaries.ts";
import { Cluster } from "../../../lib/cluster/cluster.ts";
import { freePort, type Member, run, startMember } from "../../../lib/processes.ts";
import { eventually } from "../../../lib/until.ts";
import { inWaves } from "../../../lib/waves.ts";
import { HOSTILE } from "../data.ts";
import { ConsoleProcess } from "../process.ts";
import type { ScenarioContext, Scenarios, Tab } from "../scenario.ts";

const row = (page: Page, table: string, text: string): Locator =>
  page.getByRole("table", { name: table }).getByRole("row").filter({ hasText: text });

/** Reads and writes keys while `look` runs. */
async function withTraffic(client: Client, look: () => Promise<void>): Promise<void> {
  const done = new AbortController();
  const traffic = async (): Promise<void> => {
    while (!done.signal.aborted) {
      await Promise.all([client.put("jobs/tick", "1"), client.put(`jobs/${HOSTILE}/1`, "1")]);
      await Promise.all([client.get("shop/name"), client.range({ prefix: "/registry/pods/" })]);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
    await client.delete({ prefix: "jobs/" });
  };
  await Promise.all([traffic(), look().finally(() => done.abort())]);
}

interface Own extends Tab {
  readonly member: Member;
  readonly client: Client;
  /** Calls the console's API with the tab's session, outside the browser. */
  api(method: string, path: string): Promise<Response>;
}

/** Runs with a member and a console of its own, so that no other scenario is affected. */
async function withOwnMember(
  scenario: ScenarioContext,
  flags: string[],
  play: (own: Own) => Promise<void>,
) {
  const member = await startMember(scenario.kind, { flags });
  const client = connect({ endpoints: member.endpoint, timeoutMs: 60_000 });
  const at = await ConsoleProcess.start([`--endpoints=${member.endpoint}`]);
  try {
    const tab = await scenario.newTab(at);
    const api = async (method: string, path: string): Promise<Response> => {
      const token = await tab.page.evaluate<string>('sessionStorage.getItem("quord.session")');
      return fetch(at.origin + path, { method, headers: { authorization: `Bearer ${token}` } });
    };
    await play({ ...tab, member, client, api });
  } finally {
    await Promise.all([client.close(), at.stop(), member.kill()]);
  }
}

async function putMany(client: Client, count: number, keyOf: (i: number) => string, value: string) {
  await inWaves(count / 100, 10, (batch) => {
    const puts = Array.from({ length: 100 }, (_, i) => op.put(keyOf(batch * 100 + i), value));
    return client
      .txn()
      .do(...puts)
      .commit();
  });
}

async function health({ page, goto, client, kind, expectAccessible, screenshot }: ScenarioContext) {
  await withTraffic(client, async () => {
    await goto("/cluster");
    await row(page, "Members", "Leader").filter({ hasText: kind }).waitFor();
    assert.equal(await row(page, "Members", "Follower").count(), kind === "quord" ? 2 : 0);
    for (const chart of ["Writes", "Request latency", "Disk sync"]) {
      await page
        .getByRole("img", { name: new RegExp(`^${chart} .*: at most [\\d.]*[1-9]`) })
        .waitFor();
    }
    // A busy machine may make a disk slow, and the old store was restored and has no backup.
    const titles = await page
      .getByRole("region", { name: "Findings" })
      .locator("h3")
      .allInnerTexts();
    assert.deepEqual(
      titles.filter((title) => !/disk|compacted|backup may have stopped/.test(title)),
      [],
    );
    await expectAccessible();
    await screenshot("cluster");

    await page.getByRole("tab", { name: "Activity" }).click();
    if (kind === "etcd") await page.getByText("etcd cannot answer this").waitFor();
    else await row(page, "Busiest prefixes", "<img src=x").waitFor();
    await expectAccessible();
    await screenshot("cluster-activity");
  });
}

async function leaderKilled({ page, goto, fixture, kind, screenshot }: ScenarioContext) {
  await goto("/cluster");
  const { name } = await fixture.leader();
  await row(page, "Members", "Leader").waitFor();
  const restart = await fixture.killLeader();
  // etcd is the only member, so no other one can tell whether it is down or out of reach.
  const [title, state] =
    kind === "etcd" ? ["No member answers at", "Unknown"] : [`${name} is down`, "Down"];
  try {
    await page.getByRole("heading", { name: title }).waitFor();
    await row(page, "Members", state).filter({ hasText: name }).waitFor();
    if (kind === "etcd") await page.getByText("The cluster needs attention now").waitFor();
    else await row(page, "Members", "Leader").filter({ hasNotText: "No leader" }).waitFor();
    await screenshot("cluster-down");
  } finally {
    await restart();
  }
  await row(page, "Members", state).waitFor({ state: "detached" });
}

async function leaderOutOfReach({ newTab, kind }: ScenarioContext) {
  // The first member advertises a port on which nothing listens, as behind a firewall.
  const closed = `--advertise-client-urls=http://127.0.0.1:${await freePort()}`;
  const cluster = await Cluster.start({
    programs: [kind, kind, kind],
    node: (at) => ({ flags: ["--election-timeout=5000", ...(at === 0 ? [closed] : [])] }),
  });
  const [leader, ...followers] = cluster.nodes;
  const at = await ConsoleProcess.start([`--endpoints=${followers.map((one) => one.endpoint)}`]);
  try {
    await cluster.lead(leader!);
    const { page, goto, screenshot } = await newTab(at);
    await goto("/cluster");
    await row(page, "Members", leader!.name).filter({ hasText: "Leader" }).waitFor();
    assert.doesNotMatch(await row(page, "Members", leader!.name).innerText(), /quord|etcd/);
    assert.match(await page.locator(".figures").innerText(), /^Leader\s+m1\s+term \d/);
    await screenshot("leader-out-of-reach");
  } finally {
    await Promise.all([at.stop(), cluster.stop()]);
  }
}

async function snapshot({ page, goto, expectAccessible, screenshot }: ScenarioContext) {
  await goto("/cluster?tab=space");
  await row(page, "Space by folder", "/registry/").waitFor();
  await screenshot("cluster-space");
  await page.getByRole("button", { name: "Snapshot" }).click();
  await expectAccessible();
  await screenshot("cluster-snapshot");
  const downloaded = page.waitForEvent("download");
  await page.getByRole("button", { name: "Download" }).click();
  const file = readFileSync(await (await downloaded).path());
  assert.ok(file.includes("shop/workers"));
  assert.deepEqual(file.subarray(-32), hash("sha256", file.subarray(0, -32), "buffer"));
  await goto("/cluster");
  await page.getByText(/A snapshot was last read|has sent \d+ snapshot/).waitFor();
  await screenshot("cluster-backup");
}

async function withoutRoot({ fixture, newTab, kind }: ScenarioContext) {
  const [carol, readOnly] = await Promise.all([
    fixture.consoleOf("carol"),
    fixture.consoleOf("root", "--read-only"),
  ]);
  const { page, goto } = await newTab(carol);
  await goto("/cluster");
  await row(page, "Members", "Leader").waitFor();
  await page.getByRole("tab", { name: "Activity" }).click();
  await page.getByText(kind === "etcd" ? "etcd cannot answer" : "needs the role root").waitFor();
  await page.getByRole("tab", { name: "Space" }).click();
  await page.getByText("You may not see this").waitFor();
  await page.getByLabel("Prefix").fill("shop/");
  await page.getByLabel("Prefix").press("Enter");
  await page.getByRole("table", { name: "Space by folder" }).waitFor();
  await page.getByRole("button", { name: "Snapshot" }).click();
  await page.getByRole("button", { name: "Download" }).click();
  await page.getByText("A snapshot needs the role root").waitFor();

  const reader = await newTab(readOnly);
  await reader.goto("/cluster");
  await reader.page.getByRole("button", { name: "Snapshot" }).click();
  await reader.page.getByText("A read-only console gives no snapshot").waitFor();
  const status = await reader.page.evaluate(`fetch("/api/cluster/snapshot", { method: "POST",
    headers: { authorization: "Bearer " + sessionStorage.getItem("quord.session") } }).then((r) => r.status)`);
  assert.equal(status, 403);
  await Promise.all([carol.stop(), readOnly.stop()]);
}

async function findings({ page, goto, client, member, api, expectAccessible, screenshot }: Own) {
  await inWaves(1300, 100, () => client.put("counter", "1"));
  await inWaves(66, 6, (i) => client.put(`b/${i}`, "x".repeat(1e5)));
  await goto("/cluster");
  await page.getByRole("heading", { name: /The database is at \d+% of its quota/ }).waitFor();
  await page.getByRole("heading", { name: "The history has never been compacted" }).waitFor();
  await expectAccessible();
  await page.getByText("No backup is known").waitFor();
  await screenshot("cluster-findings");
  const words = [`--endpoints=${member.endpoint}`, "--command-timeout=1m", "doctor", "-w", "json"];
  await eventually(async () => {
    const printed = JSON.parse((await run(ctlProgram("quord"), words)).stdout) as ClusterInfo;
    const shown = (await (await api("GET", "/api/cluster")).json()) as ClusterInfo;
    assert.deepEqual(printed.findings, shown.findings);
  });
}

async function largeStore({ page, goto, client, member, api, expectAccessible, screenshot }: Own) {
  await putMany(client, 22_000, (i) => `a/${String(i % 100).padStart(2, "0")}/${1e5 + i}`, "12345");
  await putMany(client, 400, (i) => `b/${100 + i}`, "x".repeat(10_000));
  await goto("/cluster?tab=space");
  await page.getByRole("button", { name: "Count the rest" }).waitFor();
  await expectAccessible();
  await screenshot("cluster-space-paused");
  await page.getByRole("button", { name: "Count the rest" }).click();
  await page.getByText("22,400 keys, 4.4 MB").waitFor();
  assert.match(await row(page, "Space by folder", "a/").innerText(), /22,000\s+352 kB/);

  // A step ends at its bound of bytes, and names the key at which to go on.
  await inWaves(40, 2, (i) => client.put(`c/${10 + i}`, "x".repeat(1e6)));
  const step = (await (await api("GET", "/api/cluster/space?prefix=c/")).json()) as SpaceStep;
  assert.deepEqual([step.folders[0]!.keys, step.next?.keysLeft], [17, 23]);

  // The console reads no further ahead than its buffers, so the member dies in mid-file.
  const response = await api("POST", "/api/cluster/snapshot");
  assert.equal(response.status, 200);
  await member.kill();
  await assert.rejects(response.arrayBuffer());
}

async function holders({
  fixture,
  newTab,
  kind,
  page,
  goto,
  expectAccessible,
  screenshot,
}: ScenarioContext) {
  await goto("/cluster?tab=holders");
  if (kind === "etcd") return page.getByText("No member reports a holder").waitFor();
  await row(page, "Largest holders", 'user "root"').first().waitFor();
  await expectAccessible();
  await screenshot("cluster-holders");
  const carol = await newTab(await fixture.consoleOf("carol"));
  await carol.goto("/cluster?tab=holders");
  await carol.page.getByText(/No member reports a holder|what you hold yourself/).waitFor();
  assert.equal(await row(carol.page, "Largest holders", "root").count(), 0);
}

export const scenarios: Scenarios = {
  "a healthy cluster has no warning, and its charts and busy prefixes show the traffic": health,
  "the view names a leader that was killed, and the next one": leaderKilled,
  "a snapshot arrives whole, and counts as a backup": snapshot,
  "what needs root, or a console that may write, is explained": withoutRoot,
  "the findings are those of quordctl doctor": (scenario) =>
    withOwnMember(
      scenario,
      ["--quota-backend-bytes=8000000", "--compact-on-low-space=false"],
      findings,
    ),
  "space is counted in bounded steps, and a broken snapshot is no file": (scenario) =>
    withOwnMember(scenario, [], largeStore),
  "root sees all holders, and another user no other": holders,
  "the followers name a leader whose client port does not answer": leaderOutOfReach,
};
