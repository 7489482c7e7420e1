import assert from "node:assert/strict";
import { test } from "node:test";
import { runCtl } from "../../../src/commands/quordctl/testkit.ts";
import { runUtl } from "../../../src/commands/quordutl/testkit.ts";
import { peer } from "../../lib/binaries.ts";
import { run } from "../../lib/processes.ts";
import { EXTRAS, nameOn, withoutExtras } from "./extras.ts";
import { helpOutline } from "./help-outline.ts";
import { helpPages } from "./help-pages.ts";

const RUN = { ctl: runCtl, utl: runUtl };

const namesIn = (outline: string): Set<string> =>
  new Set(outline.replaceAll("quord", "etcd").split("\n").map(nameOn));

for (const tool of ["ctl", "utl"] as const) {
  const etcd = peer(`etcd${tool}`);
  const skip = etcd === undefined && "needs etcd's tools; run: npm run interop";

  test(`extras.ts lists exactly what quord${tool} adds to etcd${tool}`, { skip }, async () => {
    const pages = await helpPages(async (words) => (await run(etcd!, [...words, "--help"])).stdout);
    const found: Record<string, string> = {};
    for (const { command, text } of pages) {
      const { out } = await RUN[tool]([...(command.match(/\S+/g) ?? []), "--help"]);
      const own = namesIn(withoutExtras(tool, "*", helpOutline(String(out))));
      for (const name of namesIn(helpOutline(text))) own.delete(name);
      if (own.size > 0) found[command] = [...own].join(" ");
    }
    const { "*": _, ...byCommand } = EXTRAS[tool];
    assert.deepEqual(found, byCommand);
  });
}
