import assert from "node:assert/strict";
import { test } from "node:test";
import { EMPTY_CONF_STATE } from "../../wire/proto/index.ts";
import { RecordEncoder } from "./record.ts";
import { Salvage } from "./salvage.ts";

/**
 * Encodes segments, with `|` between them. `5.1` is entry 5 of term 1, `c5` commits it, and `s5.1`
 * is a snapshot. After a record, `!` changes its data, and `?` erases its length.
 */
function segments(story: string, data: Uint8Array = Buffer.from("data")): Buffer[] {
  const encoder = new RecordEncoder(0);
  return story.split(" | ").map((words) => {
    encoder.reset();
    encoder.checksum();
    encoder.metadata(Uint8Array.of(8, 1, 16, 1));
    for (const word of words.split(" ")) {
      const start = encoder.length;
      const [index = 0, term = 1] = word.match(/\d+/g)!.map(Number);
      if (word[0] === "c") encoder.state({ term, vote: 1n, commit: index });
      else if (word[0] === "s") encoder.snapshot({ index, term, confState: EMPTY_CONF_STATE });
      else encoder.entry({ index, term, type: 0, data });
      if (word.endsWith("!")) encoder.view()[start + 20]! ^= 1;
      if (word.endsWith("?")) encoder.view().fill(0, start, start + 8);
    }
    return Buffer.concat([encoder.view(), Buffer.alloc(16)]);
  });
}

/** What is kept for a database file at entry 4 of term 1. A last `-` stands for a reported loss. */
function kept(files: readonly Uint8Array[]): string {
  const salvage = new Salvage({ index: 4, term: 1 });
  for (const bytes of files) salvage.read("file", bytes);
  const words = salvage.entries.map(({ index, term }) => `${index}.${term}`);
  const hasLoss = salvage.damage !== undefined || salvage.seenIndex > 4 + words.length;
  return [...words, ...(hasLoss ? ["-"] : [])].join(" ");
}

for (const [claim, story, expected] of [
  ["an intact log is kept with its replacements", "4.1 5.1 6.1 7.1 | 6.2", "5.1 6.2"],
  ["nothing is kept after a lost entry", "4.1 5.1 6.1! 7.1 c7 8.2", "5.1 -"],
  ["damage at the end is reported", "4.1 5.1 6.1!", "5.1 -"],
  ["damage before the position is passed", "1.1? 2.1 3.1 4.1 5.2", "5.2"],
  ["an entry continues one of its own term", "4.1! 5.1 c5! 6.1", "5.1 6.1"],
  ["an entry continues a committed one", "4.1! c4 5.2 c5 c5! 6.3", "5.2 6.3"],
  ["entries that the damage may replace are dropped", "4.1 5.1 c5 6.1 6.2! c6 7.2", "5.1 -"],
  ["a replacement after the damage counts", "4.1 5.1 6.1 7.1! 8.1 6.2", "5.1 -"],
  ["entries of another history than the file's are dropped", "4.2 5.2 4.1!", "-"],
  ["entries that a leader's snapshot replaces are dropped", "4.1 5.1 s9.2 c9 10.2", "-"],
  ["entries after a snapshot that the file has are kept", "1.1 s4.1 c4 5.2 s5.2 6.2", "5.2 6.2"],
] as const) {
  test(claim, () => assert.equal(kept(segments(story)), expected));
}

test("a missing segment is damage", () => {
  assert.equal(kept(segments("4.1 5.1 | 5.2 | 6.2").toSpliced(1, 1)), "-");
});

test("records within a value are not taken for the log's", () => {
  const inner = segments("4.1 5.7 c5")[0]!.subarray(0, -16);
  for (let shift = 0; shift < 8; shift++) {
    const value = Buffer.concat([Buffer.alloc(shift), inner]);
    assert.equal(kept(segments("4.1 5.1? 6.1 7.1", value)), "-");
  }
});

test("no flipped bit changes an entry, or loses one without a report", () => {
  const bytes = segments("3.1 c3 4.1 5.1 c5 6.1 6.2 c6 7.2 c7 8.2")[0]!;
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const found = kept([bytes.with(bit >> 3, bytes[bit >> 3]! ^ (1 << (bit & 7)))]);
    assert.match(found, /^(5.1 6.2 7.2 8.2|(5.1 (6.2 (7.2 (8.2 )?)?)?)?-)$/, `${bit}: ${found}`);
  }
});
