import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../../test/lib/binaries.ts";
import { PART_LABELS } from "./labels.ts";
import { fillBlocks, PAGES, readResults } from "./pages.ts";
import { BENCHMARKS_PAGE, renderBlock } from "./render.ts";
import { figuresOf, type Result, type Round } from "./results.ts";

const read = (page: string): string => readFileSync(join(ROOT, page), "utf8");

function resultOf(quord: readonly Round[], etcd: readonly Round[]): Result {
  const facts = { quordVersion: "1.2.3", etcdVersion: "3.7.0", processor: "Z80", cores: 4 };
  return {
    ...facts,
    date: "2030-01-02",
    rounds: quord.length,
    figures: figuresOf({ quord, etcd }),
  };
}

const puts = (...rates: number[]): Round[] =>
  rates.map((perSecond) => ({ "put-100": { perSecond } }));

for (const [page, language] of Object.entries(PAGES)) {
  test(`${page} shows the stored results, as \`figures --render\` writes them`, () => {
    const text = read(page);
    assert.equal(text, fillBlocks(text, readResults(ROOT), language));
    const blocks = page === BENCHMARKS_PAGE ? Object.keys(PART_LABELS) : ["headline", "etcd-wins"];
    for (const name of blocks) assert.equal(text.split(`figures: ${name} -->`).length, 2, name);
  });
}

test("each part has the heading that the README links to", () => {
  const text = read(BENCHMARKS_PAGE);
  for (const { en } of Object.values(PART_LABELS)) assert.ok(text.includes(`## ${en}\n`), en);
});

test("the README's rows have the medians, the versions, the processor and the date", () => {
  const results = { one: resultOf(puts(90_000, 20_049, 10_000), puts(7000, 9000, 8000)) };
  const english = renderBlock("headline", results, "en");
  assert.match(english, /one-member\) \| 8,000 \| 20,000 \|/);
  assert.match(english, /quord 1.2.3 and etcd 3.7.0 on 4 cores \(Z80\), 2030-01-02, medians of 3/);
  assert.match(renderBlock("headline", results, "zh"), /每秒写入，单节点.* 8,000 \| 20,000 \|/);
});

test("etcd wins a load with a higher rate, or with less of anything else", () => {
  const quord: Round = {
    "put-100": { perSecond: 100 },
    txn: { perSecond: 300 },
    backup: { seconds: 3, cpuSeconds: 9 },
    restore: { seconds: 1, memoryMib: 101 },
    hash: { seconds: 1 },
    range: { cpuSeconds: 0.01 },
    usage: { seconds: 9 },
  };
  const etcd: Round = {
    "put-100": { perSecond: 200 },
    txn: { perSecond: 200 },
    backup: { seconds: 2, cpuSeconds: 1 },
    restore: { seconds: 2, memoryMib: 100 },
    hash: { seconds: 1 },
    range: { cpuSeconds: 0 },
  };
  const list = renderBlock("etcd-wins", { "8gb": resultOf([quord], [etcd]) }, "en");
  assert.equal(
    list.split("#a-store-of-8-gb): ")[1],
    "put, 100 clients; backup; restore (memory); Range (CPU time)",
  );
});

test("a table marks etcd's wins, and rounds that overlap", () => {
  const beside = (etcd: Round[]): string =>
    renderBlock("one", { one: resultOf(puts(4, 5, 6), etcd) }, "en");
  assert.ok(beside(puts(1, 2, 3)).includes("| 5 / 2 |"));
  assert.ok(beside(puts(7, 8, 9)).includes("| 5 / **8** |"));
  assert.ok(beside(puts(5, 8, 9)).includes("| 5 / **8** ≈ |"));
});

test("a value that is no number, an unknown block and a block without an end are errors", () => {
  assert.throws(() => resultOf(puts(1), puts(Number.NaN)), /put-100 has no perSecond/);
  assert.throws(() => renderBlock("two", {}, "en"), /no figures named "two"/);
  assert.throws(() => fillBlocks("<!-- figures: one -->\nprose", {}, "en"), /"one" lacks/);
});
