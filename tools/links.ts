/**
 * `node tools/links.ts`: checks that the links and paths in Markdown files exist, that the pages
 * which other files name exist, and that no table is padded with spaces. Part of `npm run check`.
 */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** The text of each file, by its path from the root of the checkout. */
export type Files = ReadonlyMap<string, string>;

const LINK = /\]\(([^()\s]{1,300})\)/g;
const WORD = /[\w./*<>{}$-]+/g;
const SOURCE_FOLDER = /^(?:src|test|tools|bench|docs|examples|proto)\//;
const SOURCE_FILE = /\w\.ts$/;

/** All problems, each as "file:line: problem". */
export function checkLinks(files: Files): string[] {
  const paths = withFolders(files.keys());
  const problems: string[] = [];
  for (const [path, text] of files) {
    const lines = text.split("\n");
    const prose = path.endsWith(".md") ? withoutBlocks(lines) : undefined;
    for (const [i, line] of lines.entries()) {
      const found =
        prose === undefined
          ? missingPages(line, files)
          : [
              ...brokenLinks(path, prose[i]!, files, paths),
              ...missingPaths(path, prose[i]!, paths),
              ...(isPadded(prose[i]!) ? ["the table is padded"] : []),
            ];
      problems.push(...found.map((problem) => `${path}:${i + 1}: ${problem}`));
    }
  }
  return problems;
}

function withFolders(files: Iterable<string>): Set<string> {
  const paths = new Set(["."]);
  for (const file of files) {
    for (let path = file; !paths.has(path); path = dirname(path)) paths.add(path);
  }
  return paths;
}

/** Blocks of code become empty lines: their paths are those of the reader's own machine. */
export function withoutBlocks(lines: readonly string[]): string[] {
  let isInBlock = false;
  return lines.map((line) => {
    if (line.trimStart().startsWith("```")) isInBlock = !isInBlock;
    return isInBlock ? "" : line;
  });
}

function brokenLinks(page: string, line: string, files: Files, paths: Set<string>): string[] {
  return [...line.matchAll(LINK)].flatMap(([, link]) => {
    if (/^[a-z]+:/.test(link!)) return [];
    const [file, anchor] = link!.split("#");
    const target = file === "" ? page : join(dirname(page), file!).replace(/\/$/, "");
    if (!paths.has(target)) return [`the link ${link} leads to no file`];
    if (anchor === undefined || anchorsOf(files.get(target) ?? "").has(anchor)) return [];
    return [`the link ${link} leads to no heading`];
  });
}

/** The anchors of a page's headings, as GitHub makes them. A repeated one gets a number. */
export function anchorsOf(text: string): Set<string> {
  const anchors = new Set<string>();
  for (const line of withoutBlocks(text.split("\n"))) {
    if (!/^#{1,6} /.test(line)) continue;
    const title = line.slice(line.indexOf(" ") + 1).toLowerCase();
    const plain = title.replaceAll(/[^\p{L}\p{N}_ -]/gu, "").replaceAll(" ", "-");
    let anchor = plain;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${plain}-${count}`;
    anchors.add(anchor);
  }
  return anchors;
}

/**
 * A word is a path if it begins in a folder of the sources or in a layer, or ends with `.ts`. It
 * counts from the root, from `src/` or from the page. A file's name alone may be in any folder.
 */
function missingPaths(page: string, line: string, paths: Set<string>): string[] {
  const exists = (word: string) =>
    [".", "src", dirname(page)].some((base) => paths.has(join(base, word).replace(/\/$/, ""))) ||
    (!word.includes("/") && [...paths].some((path) => path.endsWith(`/${word}`)));
  const isPath = (word: string) =>
    SOURCE_FOLDER.test(word) ||
    SOURCE_FILE.test(word) ||
    (word.includes("/") && /^\w/.test(word) && paths.has(`src/${word.split("/")[0]}`));
  return wordsOf(line.replaceAll(LINK, "]"))
    .filter((word) => isPath(word) && !exists(word))
    .map((word) => `there is no ${word}`);
}

/** Code may name a page below another folder, such as that of the Debian package. */
function missingPages(line: string, files: Files): string[] {
  return (line.includes("docs/") ? wordsOf(line) : [])
    .filter((word) => word.includes("docs/") && word.endsWith(".md"))
    .map((word) => word.slice(word.indexOf("docs/")))
    .filter((page) => !files.has(page))
    .map((page) => `there is no ${page}`);
}

/** Splits a line into words, without a sentence's full stop. Leaves out patterns and templates. */
function wordsOf(line: string): string[] {
  return (line.match(WORD) ?? [])
    .filter((word) => !/[*<>{}$]/.test(word))
    .map((word) => word.replace(/\.$/, ""));
}

/** In a padded table, one longer cell changes every row. */
function isPadded(line: string): boolean {
  if (!line.trimStart().startsWith("|")) return false;
  const cells = line.split("|").slice(1, -1);
  return cells.some((cell) => cell.length > cell.trim().length + 2 || /^ ?:?-{4}/.test(cell));
}

/** The files that Git has or would add. The test of this check names pages that do not exist. */
function readFiles(root: string): Files {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  const paths = execFileSync("git", args, { cwd: root, encoding: "utf8" })
    .split("\0")
    .filter((path) => path !== "" && existsSync(join(root, path)));
  const read = (path: string) =>
    path === "tools/links.test.ts" ? "" : readFileSync(join(root, path), "utf8");
  return new Map(paths.map((path) => [path, read(path)]));
}

if (import.meta.main) {
  const root = join(import.meta.dirname, "..");
  if (!existsSync(join(root, ".git"))) {
    console.log("skipped: only a clone knows which files belong to the project");
    process.exit(0);
  }
  const problems = checkLinks(readFiles(root));
  for (const problem of problems) process.stderr.write(`${problem}\n`);
  process.exit(problems.length === 0 ? 0 : 1);
}
