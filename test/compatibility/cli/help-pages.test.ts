import assert from "node:assert/strict";
import { test } from "node:test";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { runUtl } from "../../../src/commands/quordutl/testkit.ts";
import { type HelpPage, helpPages } from "./help-pages.ts";

const COLUMNS = 80;

const programs: readonly (readonly [name: string, pages: Promise<HelpPage[]>])[] = [
  ["quordctl", helpPages(async (words) => String((await runCtl([...words, "--help"])).out))],
  ["quordutl", helpPages(async (words) => (await runUtl([...words, "--help"])).out)],
];

for (const [name, pages] of programs) {
  test(`each command of ${name} has an example`, async () => {
    const without = (await pages).filter(({ isGroup, example }) => !isGroup && example === "");
    assert.deepEqual(
      without.map(({ command }) => command),
      [],
    );
  });

  // Usage lines and defaults are etcd's, and some of them are longer.
  test(`the help texts of ${name} fit into a terminal of ${COLUMNS} columns`, async () => {
    const lines = (await pages).flatMap(({ text }) =>
      text.replace(/^Usage:\n.*$/m, "").split("\n"),
    );
    assert.deepEqual(
      lines.filter((line) => line.length > COLUMNS && !/^ +\(default /.test(line)),
      [],
    );
  });
}
