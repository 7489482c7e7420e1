/** The editor hides no text, and no single key press or click loses or stores any. */
import assert from "node:assert/strict";
import { until } from "../../../lib/until.ts";
import { answering, button, editor, isSeen } from "../page-parts.ts";
import type { Scenarios } from "../scenario.ts";

export const browserScenarios: Scenarios = {
  "the last line stays in view when a notice names its syntax error": async (scenario) => {
    const { page, client, goto, screenshot } = scenario;
    const lines = Array.from({ length: 80 }, (_, at) => `name${at}: ${at}\n`);
    await client.put("typed/long.yaml", lines.join(""));
    await page.setViewportSize({ width: 1366, height: 768 });
    for (const [name, path, opener] of [
      ["pane", "/keys?prefix=typed/&key=typed/long.yaml", "Edit"],
      ["dialog", "/keys?prefix=typed/", /^name0/],
    ] as const) {
      await goto(path);
      await button(page, opener).click();
      await editor(page).press("Control+End");
      await page.keyboard.type("last: @wrong");
      const notice = page.getByText("This is not valid YAML");
      await notice.waitFor();
      await until(() => isSeen(page.locator(".cm-line", { hasText: "@wrong" })));
      assert.ok(await isSeen(notice), name);
      await screenshot(`last-line-${name}`, { keepsSize: true });
      await answering(page, "yes", () => button(page, "Cancel").click());
    }
    await client.delete("typed/long.yaml");
  },

  "Discard mine asks first": async ({ page, client, goto }) => {
    await client.put("typed/contested", "base");
    await goto("/keys?prefix=typed/&key=typed/contested");
    await button(page, "Edit").click();
    await editor(page).fill("precious");
    await client.put("typed/contested", "theirs");
    await page.getByText("while you were editing").waitFor();
    await button(page, "Review changes").click();
    await answering(page, "no", () => button(page, "Discard mine").click());
    await page.getByRole("dialog").getByText("precious").waitFor();
    await answering(page, "yes", () => button(page, "Discard mine").click());
    await button(page, "Edit").waitFor();
    await client.delete("typed/contested");
  },

  "Enter in the name of a new key, row or policy leads to the editor": async (scenario) => {
    const { page, client, goto, kind, screenshot } = scenario;
    const forms = [
      ["/keys?prefix=typed/", "New key", "Key"],
      ["/keys?prefix=typed/", "Add row", "Key"],
      ...(kind === "quord" ? [["/policies", "New policy", "Name"] as const] : []),
    ] as const;
    for (const [path, opener, label] of forms) {
      await goto(path);
      await button(page, opener).click();
      await editor(page).waitFor();
      await page.getByRole("dialog").getByLabel(label).pressSequentially("entered\n");
      await page.keyboard.type("# the value");
      await editor(page).getByText("# the value").waitFor();
      if (opener === "New key") await screenshot("enter-in-name");
      await answering(page, "yes", () => button(page, "Cancel").click());
      assert.equal(await page.getByText("unsaved change").count(), 0);
    }
    assert.equal(await client.get("typed/entered"), undefined);
  },
};
