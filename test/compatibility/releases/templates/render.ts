/** Renders templates with the real agent of a build. */
import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { freshDir, run } from "../../../lib/processes.ts";
import type { Build } from "../releases.ts";
import type { Sample } from "./inputs.ts";

export interface Rendered {
  readonly kind: "written" | "warned" | "refused";
  /** The file, what the script prints, or the cause of the refusal. */
  readonly text: string;
}

/** Runs `agent --once` on the keys under `app/`. Resolves with one result for each sample. */
export async function render(
  build: Build,
  endpoint: string,
  samples: readonly Sample[],
): Promise<Rendered[]> {
  const dir = freshDir();
  const all = samples.map(({ source: text, ending = "" }, i) => {
    const source = join(dir, `${i}.liquid`);
    writeFileSync(source, text);
    return { source, target: join(dir, `${i}${ending}`), prefix: "app/", services: ["api"] };
  });
  const file = join(dir, "agent.yaml");
  let said = "";
  // A template that cannot be loaded ends the agent, which then runs again without it.
  for (let templates = all; !all.some(({ target }) => existsSync(target)); ) {
    writeFileSync(file, JSON.stringify({ cluster: { endpoints: endpoint }, templates }));
    const { stderr } = await run(build.quord, ["agent", "--config", file, "--once"], {
      timeoutMs: 600_000,
    });
    if (stderr === "") break;
    const left = templates.filter(({ source }) => !stderr.includes(`${source}:`));
    assert.ok(left.length < templates.length, stderr);
    [templates, said] = [left, said + stderr];
  }
  const lines = said.split("\n");
  const results: Rendered[] = [];
  for (const { source, target } of all) {
    const message = lines.findLast((line) => line.includes(`${source}:`));
    if (existsSync(target))
      results.push({ kind: message ? "warned" : "written", text: await textOf(target) });
    else if (message)
      results.push({ kind: "refused", text: message.split(/\.liquid:\d+:\d+: /)[1]! });
    else throw new Error(`${build.name} has neither written nor refused ${source}:\n${said}`);
  }
  return results;
}

async function textOf(target: string): Promise<string> {
  if (!target.endsWith(".sh")) return readFileSync(target, "utf8");
  const { stdout } = await run("sh", [target]);
  try {
    return JSON.stringify(JSON.parse(stdout));
  } catch {
    return stdout;
  }
}
