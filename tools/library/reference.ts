/**
 * `npm run reference`: writes docs/reference/client-api.md and docs/reference/testing-api.md from
 * the public types and their docstrings, and docs/reference/flags.md from the table of flags. With
 * `--check` it fails if a page is stale instead.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { flagsPage } from "../flags-page.ts";
import { type Declaration, publicDeclarations, ROOT } from "./declarations.ts";

const NOTE = "<!-- `npm run reference` writes this page from the types. -->";
const SEPARATOR = "\n// ---\n";

for (const [name, declarations] of await publicDeclarations()) {
  const head = `# \`quord/${name}\`\n\nThe [guide](../guides/${name}.md) shows these types in use.`;
  publish(`docs/reference/${name}-api.md`, `${head}\n\n${reference(declarations)}\n`);
}
publish("docs/reference/flags.md", flagsPage());

function publish(page: string, text: string): void {
  if (!process.argv.includes("--check")) writeFileSync(join(ROOT, page), text);
  else if (text !== readFileSync(join(ROOT, page), "utf8")) {
    console.error(`${page} does not match the source: run "npm run reference"`);
    process.exitCode = 1;
  }
}

function reference(declarations: readonly Declaration[]): string {
  const source = declarations.map(({ code }) => `declare ${code}`).join(SEPARATOR);
  const codes = formatted("all.d.ts", source)
    .replace(/^declare /gm, "")
    .split(SEPARATOR);
  const sections = declarations.flatMap(({ name, comment }, i) => [
    name === declarations[i - 1]?.name ? "" : `## \`${name}\``,
    comment.replace(/^\/\*\*|\*\/$|^ \*(?!\/) ?/gm, "").trim(),
    `\`\`\`ts\n${codes[i]!.trim()}\n\`\`\``,
  ]);
  return [NOTE, ...sections].filter(Boolean).join("\n\n");
}

function formatted(path: string, input: string): string {
  const args = ["format", `--stdin-file-path=${path}`];
  return execFileSync("biome", args, { cwd: ROOT, input, encoding: "utf8" });
}
