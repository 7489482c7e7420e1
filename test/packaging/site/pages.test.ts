import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, readPages } from "../../../site/pages.ts";

test("a page is refused if the site's generator would run a part of it", () => {
  for (const markdown of [
    "---js\nprocess.exit()\n---\n",
    "---\nhead: [[script, {}, x]]\n---\n",
    "`<!--@include: ../secret-->`",
    "# Title\n\n<<< ../secret\n",
    "[[toc]]",
    "::: tip {{ 6 * 7 }}\n:::\n",
    "```text-vue\n{{ 6 * 7 }}\n```\n",
    "> [!NOTE] {{ 6 * 7 }}",
    "<!--\n<!-- x -->\n@include: ../secret-->",
    "- <<< ../secret",
    "1.\t::: tip {{ 6 * 7 }}",
    `> [!NOTE] ${"a".repeat(300)} {{ 6 * 7 }}`,
    `~~~text ${"a".repeat(300)} {{ 6 * 7 }}`,
  ])
    assert.throws(() => checked("page.md", markdown), /^Error: page.md has /, markdown);
});

test("today's pages are read, with their Liquid templates", () => {
  assert.match(readPages().get("docs/reference/templates.md")!, /\{\{ keys/);
});
