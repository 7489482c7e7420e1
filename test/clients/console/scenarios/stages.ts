import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { encodeNote, noteKeyOf } from "../../../../src/client/rollouts/index.ts";
import { op } from "../../../../src/client/sdk/index.ts";
import { eventually } from "../../../lib/until.ts";
import { TestFleet } from "../fleet.ts";
import { isSeen } from "../page-parts.ts";
import type { ScenarioContext, Scenarios } from "../scenario.ts";

const KEY = "staged/app.yaml";
const PAGE = `/keys?prefix=staged/&key=${KEY}`;
const FILE = Array.from({ length: 60 }, (_, at) => `setting${at}: ${at}\n`).join("");
const STAGED = FILE.replace("setting3: 3", "setting3: 333");
const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 390, height: 800 };
const TO_ALL = "goes to all machines at once";

const button = (within: Page | Locator, name: string) => within.getByRole("button", { name });
const stages = (page: Page) => page.getByRole("region", { name: "Stages" });

function withFleet(play: (scenario: ScenarioContext, fleet: TestFleet) => Promise<void>) {
  return async (scenario: ScenarioContext): Promise<void> => {
    const fleet = new TestFleet(scenario.client, KEY);
    await scenario.client.put(KEY, FILE);
    await play(scenario, fleet).finally(() => fleet.close());
  };
}

/** Opens the editor, and adds a text at the end of the value. */
async function edit(page: Page, text: string): Promise<void> {
  await page.getByRole("button", { name: "Edit", exact: true }).click();
  await page.getByRole("textbox", { name: "Value" }).press("Control+End");
  await page.keyboard.insertText(text);
}

async function save(page: Page, text: string): Promise<void> {
  await edit(page, text);
  await button(page, "Review changes").click();
  await button(page.getByRole("dialog"), "Save").click();
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

async function expectSeen(element: Locator): Promise<void> {
  assert.ok(await isSeen(element), `${element} is hidden`);
}

async function checkLayout(scenario: ScenarioContext, name: string, linesMin: number) {
  const { page, goto, screenshot } = scenario;
  await goto("/keys?prefix=staged/");
  await page.getByRole("table", { name: "Machines" }).waitFor();
  await screenshot(`${name}-folder`, { keepsSize: true });
  await goto(PAGE);
  const counts = page.locator("summary", { hasText: "Machines" });
  await button(page, "Edit").waitFor();
  await expectSeen(counts);
  await screenshot(`${name}-value`, { keepsSize: true });
  await button(page, "Edit").click();
  await page.getByRole("textbox", { name: "Value" }).press("Control+Home");
  await page.keyboard.insertText("a: b: c\n");
  const [mistake, title] = [page.getByText("This is not valid YAML"), page.locator(".value-head")];
  const back = page.getByRole("link", { name: "Back to the folder" });
  await mistake.waitFor();
  await screenshot(`${name}-editor`, { keepsSize: true });
  for (const one of [mistake, button(page, "Review changes"), back, title, counts])
    await expectSeen(one);
  const box = async (one: Locator) => (await one.boundingBox())!;
  const link = await box(back);
  assert.ok(link.y + link.height <= (await box(title)).y, "the link back overlaps the title");
  const { height } = await box(page.locator(".value-editor"));
  const lines = height / (await box(page.locator(".cm-line").first())).height;
  assert.ok(lines >= linesMin, `${name}: the editor has ${lines} lines`);
  page.once("dialog", (question) => void question.accept());
  await button(page, "Cancel").click();
}

export const browserScenarios: Scenarios = {
  "the Undo of a save covers no button of the next edit": withFleet(async (scenario) => {
    const { page, goto, screenshot } = scenario;
    // The page's long timers never end, so the message stays however slow the machine is.
    await page.addInitScript(`const later = setTimeout;
      window.setTimeout = (act, ms) => (ms >= 10_000 ? 0 : later(act, ms));`);
    for (const [name, size] of Object.entries({ laptop: LAPTOP, phone: PHONE })) {
      await page.setViewportSize(size);
      await goto(PAGE);
      await save(page, `${name}: 1\n`);
      await page.getByRole("tabpanel").getByText(name).waitFor();
      await edit(page, "#");
      await screenshot(`undo-and-editor-${name}`, { keepsSize: true });
      for (const one of ["Undo", "Cancel", "Review changes"]) await expectSeen(button(page, one));
      page.once("dialog", (question) => void question.accept());
      await button(page, "Cancel").click();
    }
  }),

  "machines and a stage leave room for the editor, its error and its buttons": withFleet(
    async (shared, fleet) => {
      // The shared console may still show the result of another scenario's abort.
      const scenario = {
        ...shared,
        ...(await shared.newTab(await shared.fixture.consoleOf("root"))),
      };
      for (const count of [3, 200]) {
        const machines = Array.from({ length: count }, (_, at) => `web${at + 1}`);
        await scenario.client.put(KEY, FILE);
        await fleet.report(machines);
        await fleet.report(["web3"], undefined, { failure: "check: exit status 1" });
        for (const kind of ["plain", "staged"]) {
          if (kind === "staged") {
            const named = machines.slice(0, Math.ceil(count / 4));
            await fleet.stage(STAGED, [named]);
            await fleet.report(named, "staged");
          }
          await scenario.page.setViewportSize(LAPTOP);
          await checkLayout(scenario, `layout-${count}-${kind}-laptop`, 15);
          await scenario.page.setViewportSize(PHONE);
          await checkLayout(scenario, `layout-${count}-${kind}-phone`, 9);
        }
      }
    },
  ),
};

export const scenarios: Scenarios = {
  "the Undo of a save asks before it ends a stage that has opened since": withFleet(
    async (scenario, fleet) => {
      const { page, goto, client, screenshot, expectAccessible } = scenario;
      const dialog = page.getByRole("dialog");
      const undoAfterStage = async (): Promise<void> => {
        await save(page, "port: 80\n");
        // The pointer keeps the message on the page.
        await button(page, "Undo").hover();
        await fleet.stage("workers: 8\n", [["web1"]]);
        await button(page, "Undo").click();
        await dialog.getByText(`This ends the open stage of ${KEY}.`).waitFor();
        await dialog.getByText(TO_ALL).waitFor();
      };
      await client.put(KEY, "workers: 4\n");
      await goto(PAGE);
      await undoAfterStage();
      await expectAccessible();
      await screenshot("stage-undo");
      await button(dialog, "Cancel").click();
      await button(page, "Show stage").waitFor();
      assert.equal((await client.get(KEY))?.text, "workers: 4\nport: 80\n");

      await client.put(KEY, "workers: 5\n");
      await goto(PAGE);
      await undoAfterStage();
      await button(dialog, "Undo").click();
      await page.getByText("Undone").waitFor();
      assert.equal((await client.get(KEY))?.text, "workers: 5\n");
    },
  ),

  "each delete of a key with a stage says that machines keep the staged file": withFleet(
    async (scenario, fleet) => {
      const { page, goto, client, screenshot } = scenario;
      const dialog = page.getByRole("dialog");
      const warnsOfDelete = async (): Promise<void> => {
        await dialog.getByText("keep the staged file").waitFor();
        assert.equal(await dialog.getByText(TO_ALL).count(), 0);
        await page.keyboard.press("Escape");
      };
      await client.delete(KEY);
      await goto("/keys?prefix=staged/");
      await button(page, "New key").click();
      await dialog.getByLabel("Key", { exact: true }).fill(KEY);
      await button(dialog, "Create").click();
      await button(page, "Undo").hover();
      await fleet.stage(STAGED, [["web1"]]);
      await button(page, "Undo").click();
      await warnsOfDelete();

      await button(page, "Delete the key").click();
      await dialog.getByText("This ends the open stage").waitFor();
      await screenshot("stage-delete");
      await warnsOfDelete();
      for (const name of ["Rename", "Rename folder", "Delete folder"]) {
        await page.getByRole("button", { name, exact: true }).click();
        await warnsOfDelete();
      }
      await button(page, "Import").click();
      const file = { name: "a.json", mimeType: "", buffer: Buffer.from('{"other":"1"}') };
      await dialog.getByLabel("File", { exact: true }).setInputFiles(file);
      await dialog.getByRole("checkbox").check();
      await warnsOfDelete();
      await page.getByRole("link", { name: "Back to the folder" }).click();
      await button(page, `Remove ${KEY}`).click();
      await button(page, "Review and save").click();
      await warnsOfDelete();
      await button(page, `Revert ${KEY}`).click();
      await goto(`/history?key=${KEY}`);
      await button(page, "Undo this change").first().click();
      await warnsOfDelete();
    },
  ),

  "the result of an abort does not return after the next stage": withFleet(
    async (scenario, fleet) => {
      const { page, goto, screenshot } = scenario;
      const result = page.getByText("all of its machines are back");
      await fleet.stage(STAGED, [["web1"]]);
      await fleet.report(["web1"], "staged");
      await goto(PAGE);
      await button(page, "Abort…").click();
      await button(page.getByRole("dialog"), "Abort the stage").click();
      await stages(page).getByText("Sent back: 1 of 1 machine.").waitFor();
      await fleet.report(["web1"], "returned");
      await result.waitFor();
      await fleet.stage(STAGED, [["web1"]]);
      await button(page, "Show stage").waitFor();
      await save(page, "port: 80\n");
      await button(page, "Show stage").waitFor({ state: "detached" });
      await screenshot("stage-after-abort");
      assert.equal(await result.count(), 0);
    },
  ),

  "each write of a key with an open stage warns first": withFleet(async (scenario, fleet) => {
    const { page, goto, client, screenshot } = scenario;
    const dialog = page.getByRole("dialog");
    const warning = dialog.getByText(`This ends the open stage of ${KEY}.`);
    const warns = async (name: string): Promise<void> => {
      await button(page, name).first().click();
      await warning.waitFor();
      await page.keyboard.press("Escape");
    };
    await client.put(KEY, "workers: 4\n");
    await fleet.stage("workers: 8\n", [["web1"]]);
    await goto(`/history?key=${KEY}`);
    await warns("Undo");
    await goto(PAGE);
    for (const name of ["Delete folder", "Rename folder", "Delete the key"]) await warns(name);
    await page.getByRole("button", { name: "Rename", exact: true }).click();
    await warning.waitFor();
    await page.keyboard.press("Escape");
    await button(page, "Edit").click();
    await page.getByRole("textbox", { name: "Value" }).pressSequentially("#");
    await button(page, "Review changes").click();
    await warning.waitFor();
    await screenshot("stage-warning");
    await button(dialog, "Save").click();
    await stages(page).waitFor({ state: "detached" });
  }),

  "a stage shows its diff, and its abort stops when it breaks a machine": withFleet(
    async (scenario, fleet) => {
      const { page, goto, screenshot, expectAccessible } = scenario;
      const dialog = page.getByRole("dialog");
      let fileLoads = 0;
      page.on("request", (one) => void (fileLoads += Number(one.url().includes("/stage/files"))));
      await fleet.report(["web3"]);
      await fleet.stage(STAGED, [["<b>web1"], ["web2"]]);
      await fleet.report(["<b>web1", "web2"], "staged");
      await goto(PAGE);
      await stages(page).getByText("A stage has been open for 3 h, on <b>web1, web2.").waitFor();
      const row = page.getByRole("table", { name: "Machines" }).getByRole("row", { name: "web2" });
      assert.match(await row.innerText(), /staged\s+(just now|\d+ \w+ ago)/);
      await expectAccessible();
      assert.equal(fileLoads, 0);
      await button(page, "Show stage").click();
      await dialog.getByText("setting3: 333").waitFor();
      await page.waitForResponse(/api\/rollout/);
      await screenshot("stage-diff");
      await page.keyboard.press("Escape");
      assert.equal(fileLoads, 1);

      await button(page, "Abort…").click();
      await screenshot("stage-abort");
      await button(dialog, "Abort the stage").click();
      await stages(page).getByText("Sent back: 1 of 2 machines.").waitFor();
      await screenshot("stage-aborting");
      await fleet.report(["web2"], "returned");
      await goto("/keys?prefix=staged/");
      await stages(page).getByText("Sent back: 2 of 2 machines.").waitFor();
      await fleet.report(["<b>web1"], "returned", { failure: "reload: exit status 1" });
      await stages(page).getByText("<b>web1: reload: exit status 1").waitFor();
      await stages(page).getByText("going back has broken a healthy machine").waitFor();
      await button(page, "Show stage").waitFor();
      await expectAccessible();
      await screenshot("stage-halted");
    },
  ),

  "an abort shows who did not come back": withFleet(async (scenario, fleet) => {
    const { page, goto, screenshot } = scenario;
    const failed = { failure: "reload: exit status 1" };
    await fleet.stage(STAGED, [["web1"]]);
    await fleet.report(["web1"], "staged", failed);
    await goto(PAGE);
    await button(page, "Abort…").click();
    await button(page.getByRole("dialog"), "Abort the stage").click();
    await stages(page).getByText("Sent back: 1 of 1 machine.").waitFor();
    await fleet.report(["web1"], "returned", failed);
    await stages(page).getByText("1 machine did not come back").waitFor();
    await stages(page).getByText("web1: reload: exit status 1").waitFor();
    await screenshot("stage-aborted");
    await button(page, "Dismiss").click();
    await eventually(async () => assert.equal(await stages(page).count(), 0));
  }),

  "a stage of a folder shows its keys, its note and its failed machine": withFleet(
    async (scenario, fleet) => {
      const { page, goto, client, screenshot, expectAccessible } = scenario;
      const dialog = page.getByRole("dialog");
      const [added, deleted] = ["staged/conf.d/new.conf", "staged/conf.d/old.conf"];
      await client.put(deleted, "gzip off;\n");
      const files = { [KEY]: STAGED, [added]: "gzip on;\n", [deleted]: undefined };
      await fleet.stageAll("staged/", files, { batches: [["web1"], ["web2"]], note: "<i>4f2a9c1" });
      await fleet.report(["web1"], "staged");
      await fleet.report(["web2"], "staged", { failure: "healthy: status 503" });
      await goto(PAGE);
      await stages(page).getByText("staged/: A stage of 3 keys has been open").waitFor();
      await stages(page).getByText("It has failed on web2.").waitFor();
      await screenshot("stage-of-folder");
      await button(page, "Show stage").click();
      await button(dialog, "Show diff").first().click();
      for (const text of ["<i>4f2a9c1", "web2: healthy: status 503", "setting3: 333", "gzip on;"])
        await dialog.getByText(text).waitFor();
      await expectAccessible();
      await screenshot("stage-of-folder-diffs");
      await page.keyboard.press("Escape");

      await goto("/keys?prefix=staged/conf.d/");
      await button(page, "New key").click();
      await dialog.getByLabel("Key", { exact: true }).fill(added);
      await dialog.getByText("This ends the open stage of staged/.").waitFor();
      await page.keyboard.press("Escape");
      await client.delete(deleted);
      await stages(page).getByText("written 1 of its keys, so it can only be aborted").waitFor();
    },
  ),

  "the history shows the note of a deployment beside its change": withFleet(async (scenario) => {
    const { page, goto, client, screenshot } = scenario;
    const note = op.put(noteKeyOf("staged/"), encodeNote("<i>4f2a9c1"));
    const { revision } = await client.txn().do(op.put(KEY, STAGED), note).commit();
    await client.put(KEY, FILE);
    for (const scope of [`key=${KEY}`, "prefix=staged/"]) {
      await goto(`/history?${scope}`);
      const entry = page.getByRole("article", { name: `Revision ${revision}` });
      await entry.getByText("Deployed with the note <i>4f2a9c1").waitFor();
      assert.equal(await page.getByText("Deployed with the note").count(), 1);
    }
    await screenshot("history-note");
    await client.delete(noteKeyOf("staged/"));
  }),

  "a read-only console shows a stage, and offers no abort": withFleet(async (scenario, fleet) => {
    const { fixture, newTab } = scenario;
    await fleet.stage(STAGED, [["web1"]]);
    const { page, goto } = await newTab(await fixture.consoleOf("root", "--read-only"));
    await goto(PAGE);
    await button(page, "Show stage").waitFor();
    assert.equal(await button(page, "Abort…").count(), 0);
  }),
};
