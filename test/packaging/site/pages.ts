/** What must hold for each page in the browser. */
import assert from "node:assert/strict";
import { withoutBlocks } from "../../../tools/links.ts";
import type { Reader } from "./reader.ts";

const OVERFLOW = "document.documentElement.scrollWidth - document.documentElement.clientWidth";
const BROKEN_PICTURES =
  "[...document.images].filter((one) => one.naturalWidth === 0).map((one) => one.src.slice(0, 200))";
/** For each diagram of both themes, the share of its painted pixels that are black. */
const BLACK_SHARES = `[...document.querySelectorAll(".diagram img")].map((picture) => {
  const canvas = new OffscreenCanvas(200, 200).getContext("2d");
  canvas.drawImage(picture, 0, 0, 200, 200);
  const painted = new Uint32Array(canvas.getImageData(0, 0, 200, 200).data.buffer).filter(Boolean);
  return painted.filter((pixel) => pixel === 0xff000000).length / painted.length;
})`;

export async function checkPage(reader: Reader, page: string, markdown: string): Promise<void> {
  await reader.visit(page);
  await reader.screenshot(page);
  assert.equal(await reader.read(OVERFLOW), 0, "the page is wider than the window");
  assert.deepEqual(await reader.read(BROKEN_PICTURES), []);
  const language = page.endsWith(".zh-CN.md") ? "zh-CN" : "en";
  assert.equal(await reader.read("document.documentElement.lang"), language);
  const diagrams = await reader.tab.locator(".diagram img:visible").count();
  assert.equal(diagrams, markdown.split("```mermaid\n").length - 1, "a diagram is not drawn");
  for (const share of await reader.read<number[]>(BLACK_SHARES)) {
    assert.ok(share < 0.5, "a diagram is empty, or has lost its colours");
  }
  const text = (await reader.tab.locator(".VPContent").textContent())!;
  const lost = markupOf(markdown).filter((piece) => !text.includes(piece));
  assert.deepEqual(lost, [], `Vue or the browser has swallowed ${lost.join(" ")}`);
}

/** The pieces of a page's prose that look like HTML or like Vue's templates. */
function markupOf(markdown: string): string[] {
  const prose = withoutBlocks(markdown.split("\n")).join("\n");
  return prose.match(/<[\w -]{1,40}>|\{\{[\w .]{1,40}\}\}/g) ?? [];
}
