/** Elements and steps that the scenarios of several views need. */
import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";

export const button = (within: Page | Locator, name: string | RegExp): Locator =>
  within.getByRole("button", { name, exact: true });

export const editor = (page: Page): Locator =>
  page.getByRole("textbox", { name: "Value", exact: true });

/** Does something at which the browser must ask a question, and answers it. */
export async function answering(
  page: Page,
  answer: "yes" | "no",
  act: () => Promise<void>,
): Promise<void> {
  const asked = page.waitForEvent("dialog").then((question) => {
    assert.equal(question.type(), "confirm");
    return answer === "yes" ? question.accept() : question.dismiss();
  });
  await Promise.all([asked, act()]);
}

/** Whether a person sees the whole height of an element without scrolling, and nothing covers it. */
export function isSeen(element: Locator): Promise<boolean> {
  return element.evaluate((one) => {
    const { left, top, width, height } = one.getBoundingClientRect();
    const at = (y: number) => one.getRootNode().elementFromPoint(left + width / 2, y);
    return [top + 1, top + height - 1].every((y) => one.contains(at(y)));
  });
}

/** A browser that a test controls calls all its tabs visible, so the page is told otherwise. */
export async function setHidden(page: Page, isHidden: boolean): Promise<void> {
  await page.evaluate(`
    Object.defineProperty(document, "hidden", { value: ${isHidden}, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"))`);
}
