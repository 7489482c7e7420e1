import assert from "node:assert/strict";
import type { Locator } from "playwright-core";
import { eventually } from "../../../lib/until.ts";
import type { Scenarios } from "../scenario.ts";

const expectMarks = (place: Locator, marks: readonly string[], selector = ".blanks") =>
  eventually(async () => assert.deepEqual(await place.locator(selector).allTextContents(), marks));

export const browserScenarios: Scenarios = {
  "blanks at the ends of names and lines are marked": async ({
    page,
    goto,
    client,
    screenshot,
  }) => {
    await client.put("blanks/host", "secret\n");
    await client.put("blanks/host ", "a: one two  \nb: 2\t\nc: 3\u00a0\nd: 4\n");
    await client.put("blanks/  lead", "");
    await client.put("blanks/folder /key", "");
    const pane = page.getByRole("region", { name: "Key and value" });
    await goto("/keys?prefix=blanks/&key=blanks/host");
    await expectMarks(page.getByRole("tree"), [" ", "  ", " "]);
    await expectMarks(pane, ["\\n"], ".escape");
    await page.getByRole("treeitem").last().click();
    await expectMarks(pane, [" ", "  ", "\\t", "\u00a0"]);
    await screenshot("blanks");

    await page.getByRole("button", { name: "Edit", exact: true }).click();
    await expectMarks(pane, ["  ", "\t", "\u00a0"], ".cm-trailingSpace");
    for (const key of ["Control+End", "ArrowLeft", "Space"]) await page.keyboard.press(key);
    await screenshot("blanks-editor");
    await page.keyboard.press("Control+s");
    await expectMarks(page.locator(".diff-added"), [" "]);
    await screenshot("blanks-diff");
    await client.delete({ prefix: "blanks/" });
  },
};
