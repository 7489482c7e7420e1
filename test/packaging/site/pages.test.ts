import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, checkPicture, readPages } from "../../../site/pages.ts";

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
    "- ```text-v[]ue",
    '~~~x"v-bind:title="6*7"',
    "~~~text{1-1000000}",
    "~~~text\u2028{{6*7}}",
    '> [!NOTE] <b v-text="6 * 7"></b>',
    "> [!NOTE]\u2028{{ 6 * 7 }}",
    "__VP_PARAMS_START{}__VP_PARAMS_END__---js\nprocess.exit()\n---\n",
  ])
    assert.throws(() => checked("page.md", markdown), /^Error: page.md has /, markdown);
});

test("a page may have alerts and blocks of code, also with the line ends of Windows", () => {
  const markdown = "> [!NOTE]\n> a\n\n1. ````c++ \n   ```sh\n   ```\n   ````\n\n~~~\n~~~";
  for (const text of [markdown, markdown.replaceAll("\n", "\r\n")])
    assert.equal(checked("page.md", text), text);
});

test("a picture must be a picture file of the manual, since the generator imports it", () => {
  for (const source of ["a.js", "a.svg?raw", "a.js#.png", "../../a.png", "/a.png", "%2e%2e/a.png"])
    assert.throws(() => checkPicture("docs/README.md", source), /has the picture/, source);
  for (const source of ["https:../../a.js", "https:./a.svg?raw", "https:/a.js"])
    assert.throws(() => checkPicture("docs/README.md", source), /has the picture/, source);
  checkPicture("README.md", "https://example.com/a.png");
  checkPicture("docs/guides/console.md", "../images/console.png");
  checkPicture("README.md", "docs/images/benchmarks.svg");
});

test("today's pages are read, with their Liquid templates", () => {
  assert.match(readPages().get("docs/reference/templates.md")!, /\{\{ keys/);
});
