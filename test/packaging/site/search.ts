/** Types messages and questions into the search box, and checks what comes first. */
import assert from "node:assert/strict";
import type { Pages } from "../../../site/pages.ts";
import { anchorsOf } from "../../../tools/links.ts";
import type { Reader } from "./reader.ts";

const SYMPTOMS = "docs/guides/symptoms";

/** What an operator remembers of a message. Each is part of one heading of the symptoms. */
const PARTS = [
  "disk is stalled",
  "corrupt cluster",
  "leader changed",
  "unhealthy cluster",
  "may hold the only copy of newer writes",
  "the leader hands over",
  "the snapshot was cancelled",
  "too many writes since a snapshot was sent",
  "rpc not supported for learner",
  "no space left on device",
  "database space exceeded",
];

/** Queries, and what the address of the first hit must match. */
const QUESTIONS: readonly (readonly [string, RegExp])[] = [
  ["how do I restore a backup", /^docs\/guides\/(recovery|backups)/],
  ["how to add a node", /^docs\/guides\/.*#add-/],
  ["replace a member", /^docs\/guides\//],
  ["renew certificates", /^docs\/(guides|reference)\/.*#.*(renew|certificate)/],
  ["租约", /zh-CN/],
  ["如何搭建集群", /zh-CN/],
];

type Query = readonly [text: string, address: RegExp];

function messageQueries(markdown: string, sample: <T>(all: T[]) => readonly T[]): Query[] {
  const headings = markdown.split("\n").filter((line) => line.startsWith("### `"));
  const addressFor = (heading: string): RegExp =>
    new RegExp(`^${SYMPTOMS}.html#${[...anchorsOf(heading)][0]}$`);
  const parts = PARTS.map((part): Query => {
    const heading = headings.find((one) => one.includes(part));
    assert.ok(heading, `no heading of the symptoms has "${part}"`);
    return [part, addressFor(heading)];
  });
  const whole = sample(headings).flatMap((heading) => {
    const message = heading.split("`")[1]!.replaceAll("…", "8e9e05c52164694d");
    const line = { level: "warn", ts: "2026-03-01T10:00:00.000Z", msg: message, member: "m1" };
    const texts = [message, `Error: ${message}`, JSON.stringify(line)];
    return texts.map((text): Query => [text, addressFor(heading)]);
  });
  return [...parts, ...whole];
}

/** `sample` chooses among the messages of the symptoms. */
export async function checkSearch(
  reader: Reader,
  pages: Pages,
  sample: <T>(all: T[]) => readonly T[],
): Promise<void> {
  const { tab, url } = reader;
  await reader.visit("index.md");
  await tab.getByRole("button", { name: "Search" }).click();
  const box = tab.locator("dialog input");
  const firstHit = async (text: string): Promise<string> => {
    await box.fill(text);
    const shown = `document.querySelector('#search-hits').dataset.query === ${JSON.stringify(text)}`;
    await tab.waitForFunction(shown);
    const href = await reader.read<string>("document.querySelector('#search-hit-0')?.href ?? ''");
    return decodeURI(href.slice(url.length));
  };
  const queries = [...messageQueries(pages.get(`${SYMPTOMS}.md`)!, sample), ...QUESTIONS];
  for (const [text, address] of queries) {
    const found = await firstHit(text);
    if (!address.test(found)) reader.note(`${text} finds "${found}" first, and not ${address}`);
  }
  const last = await firstHit(PARTS[0]!);
  await reader.screenshot("search");
  await box.press("Enter");
  await tab.waitForURL(url + last);
  await tab.locator(`h3[id="${last.split("#")[1]}"]`).waitFor();
  assert.equal(await box.isVisible(), false, "the search stays open");
}
