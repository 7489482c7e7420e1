import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { chmodSync, chownSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { freshDir } from "../../../../../test/lib/processes.ts";
import { matcherOf } from "../../../../common/files/index.ts";
import { git, GIT_ENV, repositoryOf, writeTree } from "./testkit.ts";
import { listFolder } from "./walk.ts";

const WITHOUT_GIT = { PATH: "/nowhere" };

interface Options {
  include?: string[];
  exclude?: string[];
  env?: NodeJS.ProcessEnv;
}

/** One line for each entry: `path`, `path (reason)` or `path: problem`. */
function linesOf(dir: string, { include, exclude = [], env = GIT_ENV }: Options = {}) {
  const choice = { includes: include && matcherOf(include), excludes: matcherOf(exclude) };
  const { files, emptyFolders, leftOut, problems } = listFolder(dir, choice, env);
  return [
    ...files.map(({ path, isExecutable }) => (isExecutable ? `${path} +x` : path)),
    ...emptyFolders,
    ...leftOut.map(({ path, reason }) => `${path} (${reason})`),
    ...problems.map(({ path, what }) => `${path}: ${what.split(",")[0]}`),
  ].sort();
}

/** With the program `git`, and without it. */
function assertLists(dir: string, expected: string[], options: Options = {}) {
  for (const env of [GIT_ENV, WITHOUT_GIT]) {
    const lines = linesOf(dir, { ...options, env: { ...env, ...options.env } });
    assert.deepEqual(lines, expected.toSorted(), `PATH=${env.PATH}`);
  }
}

const LEADS_OUT = "is a link that leads out of the folder";

test("outside Git, all is taken but the backups of editors, and an empty folder too", () => {
  const tree = { ".env": "", ".gitignore": ".env", "d/.a.swp": "", "e/": "", "f/.gitkeep": "" };
  const dir = writeTree(freshDir(), { ...tree, ".git/x": "", "a~": "", ".#a": "-> user@host.1" });
  const clutter = [".#a (clutter)", "a~ (clutter)", "d/.a.swp (clutter)"];
  assertLists(dir, [".env", ".gitignore", "d/", "e/", "f/.gitkeep", ...clutter]);
});

test("a repository gives what it tracks or would add, and nothing that it ignores", () => {
  const dir = repositoryOf(
    { ".gitignore": "*.key\n.env\ncerts/", "test.key": "", "certs/ca": "", "a.bak": "", gone: "" },
    { ".env": "", "certs/job": "", "new/a": "", "new/b.key": "", "new/a~": "", "empty/": "" },
  );
  writeTree(dir, { ".git/info/exclude": "mine/", "mine/a": "", "mine/b": "" });
  writeTree(dir, { "new/.git/": "" });
  rmSync(join(dir, "gone"));
  const ignored = [".env", "certs/job", "new/b.key", "mine/"].map((path) => `${path} (ignored)`);
  const taken = [".gitignore", "test.key", "certs/ca", "a.bak", "new/a"];
  assertLists(dir, [...taken, ...ignored, "new/a~ (clutter)"]);
});

test("the rules above the folder count, the user's own too, and the nearest rule decides", () => {
  const home = writeTree(freshDir(), { ".config/git/ignore": "*.local" });
  const dir = repositoryOf(
    { ".gitignore": "*.key\r\ntmp/\r\n/prod/x", "prod/.gitignore": "!public.key\n!tmp/" },
    { "prod/public.key": "", "prod/a.key": "", "prod/tmp/a": "", "prod/tmp/b.key": "" },
  );
  writeTree(dir, { "prod/x": "", "prod/tmp/x": "", "prod/a.local": "" });
  const ignored = ["a.key", "tmp/b.key", "x", "a.local"].map((path) => `${path} (ignored)`);
  const taken = [".gitignore", "public.key", "tmp/a", "tmp/x"];
  assertLists(join(dir, "prod"), [...taken, ...ignored], { env: { HOME: home } });
});

test("the file of core.excludesFile counts, and the repository's choice comes before the user's", () => {
  const config = '[core]\n\texcludesFile = "~/my ignores" # all projects\n';
  const home = writeTree(freshDir(), {
    ".gitconfig": config,
    "my ignores": ".env",
    other: "*.key",
  });
  const dir = repositoryOf({ a: "" }, { ".env": "", "job.key": "" });
  assertLists(dir, ["a", ".env (ignored)", "job.key"], { env: { HOME: home } });
  git(dir, "config", "core.excludesFile", join(home, "other"));
  assertLists(dir, ["a", ".env", "job.key (ignored)"], { env: { HOME: home } });
});

test("a missing file is left out if Git ignores it, unless Git shows that it was tracked", () => {
  const tracked = ["gone.key", "unlinked.key", "a"].map((name) => [`prod/${name}`, ""]);
  const links = { "prod/on": "-> all", "prod/off": "-> all", "prod/all/a.key": "" };
  const rules = { ".gitignore": "*.key\ncerts/" };
  const dir = repositoryOf({ ...rules, ...links, ...Object.fromEntries(tracked) });
  git(dir, "rm", "prod/gone.key", "prod/off");
  git(dir, "commit", "-m", "Remove");
  rmSync(join(dir, "prod/unlinked.key"));
  const ignored = ["job.key", "certs/a/b", "on/b.key"];
  const removed = ["gone.key", "off/a.key"];
  const others = ["unlinked.key", "b", "mine.key", "/x.key", "../x.key", "x\0/a.key"];
  const leftOutWith = (env: NodeJS.ProcessEnv) => {
    const choice = { includes: matcherOf(["mine.key"]), excludes: () => false };
    const { wouldIgnore } = listFolder(join(dir, "prod"), choice, env);
    return [...ignored, ...removed, ...others].filter(wouldIgnore);
  };
  assert.deepEqual(leftOutWith(GIT_ENV), ignored);
  assert.deepEqual(leftOutWith(WITHOUT_GIT), [...ignored, ...removed]);
});

test("names that mean something to Git or to a shell are only names", () => {
  const names = [":a", "*", "-b", "[c]", "d e ", 'f"g', "h\\i", "j\nk", "é", "e\u0301", "..l"];
  const tree = Object.fromEntries(names.map((name) => [`:(top)*/${name}`, ""]));
  const dir = repositoryOf({ ".gitignore": ".env" }, { ...tree, ":(top)*/.env": "" });
  assertLists(join(dir, ":(top)*"), [...names, ".env (ignored)"]);
  git(dir, "add", ".");
  assertLists(join(dir, ":(top)*"), [...names, ".env (ignored)"]);
});

test("a folder that is itself ignored is taken whole", () => {
  const dir = repositoryOf(
    { ".gitignore": "dist/\n*.env", common: "" },
    { "dist/prod/a.env": "", "dist/prod/b": "-> a.env", "dist/prod/c": "-> ../../common" },
  );
  writeTree(dir, { "dist/prod/empty/": "" });
  assertLists(join(dir, "dist/prod"), ["a.env", "b", "c", "empty/"]);
});

test("--include takes what is ignored, also in an ignored folder, and --exclude counts first", () => {
  const dir = repositoryOf(
    { ".gitignore": "build/\ncache/\n*.env", "a.md": "", "docs/a": "", current: "-> a.env" },
    { "a.env": "", "b.env": "", "build/app.js": "", "build/app.map": "", "cache/a/b": "" },
  );
  const patterns = { include: ["*.env", "*.js"], exclude: ["*.md", "docs/", "b.env"] };
  const excluded = ["a.md", "docs/", "b.env"].map((path) => `${path} (excluded)`);
  const ignored = ["build/app.map (ignored)", "cache/ (ignored)"];
  const taken = [".gitignore", "a.env", "build/app.js", "current"];
  assertLists(dir, [...taken, ...excluded, ...ignored], patterns);
});

test("a tracked folder stays if all of its files are excluded", () => {
  const dir = repositoryOf({ a: "", "conf.d/README.md": "" }, { "new/README.md": "" });
  const excluded = ["conf.d/README.md (excluded)", "new/README.md (excluded)"];
  assertLists(dir, ["a", "conf.d/", ...excluded], { exclude: ["*.md"] });
});

test("a link is followed to what the repository tracks, and to nothing else", () => {
  const outside = writeTree(freshDir(), { secret: "" });
  const links = {
    "prod/file": "-> ../common/a",
    "prod/folder": "-> ../common",
    "prod/ignored": "-> .env",
    "prod/far": "-> ../common/.env",
    "prod/new": "-> ../common/new",
    "prod/git": "-> ../.git/config",
    "prod/out": `-> ${outside}/secret`,
    "prod/up": "-> ..",
    "prod/broken": "-> nowhere",
  };
  const dir = repositoryOf(
    { ".gitignore": ".env", "common/a": "", "common/b": "-> a", ...links },
    { "prod/.env": "", "common/.env": "", "common/new": "" },
  );
  assertLists(join(dir, "prod"), [
    "file",
    "folder/a",
    "folder/b",
    ".env (ignored)",
    "folder/.env (untracked)",
    "folder/new (untracked)",
    ...["far", "new", "git", "out", "up"].map((path) => `${path}: ${LEADS_OUT}`),
    "ignored: is a link to something that Git ignores",
    "broken: is a link to nothing",
  ]);
});

test("outside Git, a link is followed only within the folder, which may be a link itself", () => {
  const links = { on: "-> all", out: "-> ../secret", git: "-> .git/x", "all/up": "-> .." };
  const top = writeTree(freshDir(), { secret: "", link: "-> shop" });
  writeTree(join(top, "shop"), { "all/a": "", ".git/x": "", ...links });
  execFileSync("mkfifo", [join(top, "shop/pipe")]);
  assertLists(join(top, "link"), [
    "all/a",
    "on/a",
    `out: ${LEADS_OUT}`,
    `git: ${LEADS_OUT}`,
    ...["all/up", "on/up"].map((path) => `${path}: is a link to a folder around it`),
    "pipe: is neither a file nor a folder",
  ]);
});

test("a volume of Kubernetes gives each file once", () => {
  const files = { "..2027_01_10/a": "", "..2027_01_10/d/b": "", "..data": "-> ..2027_01_10" };
  const dir = writeTree(freshDir(), { ...files, a: "-> ..data/a", d: "-> ..data/d" });
  assertLists(dir, ["a", "d/b"]);
});

test("submodules and nested repositories follow their own rules, and must be fetched", () => {
  const library = repositoryOf({ ".gitignore": "*.key", "a.log": "" });
  const dir = repositoryOf({ ".gitignore": "*.log", "prod/a": "-> ../lib/a.log" });
  git(dir, "submodule", "add", library, "lib");
  git(dir, "commit", "-m", "Library");
  writeTree(dir, { "lib/job.key": "" });
  repositoryOf({ ".gitignore": ".env" }, { ".env": "" }, join(dir, "nested"));
  const own = [".gitignore", ".gitmodules", "prod/a", "lib/.gitignore", "lib/a.log"];
  const nested = ["nested/.gitignore", "nested/.env (ignored)"];
  assertLists(dir, [...own, "lib/job.key (ignored)", ...nested]);
  assertLists(join(dir, "prod"), ["a"]);

  const clone = freshDir();
  git(clone, "clone", "--depth=1", `file://${dir}`, ".");
  const options = { exclude: ["prod/", ".git*"] };
  const excluded = [".gitignore", ".gitmodules", "prod/"].map((path) => `${path} (excluded)`);
  assertLists(clone, [...excluded, "lib: is an empty submodule"], options);
});

test("a worktree has its own index, and a sparse checkout must have the whole folder", () => {
  const main = repositoryOf({ ".gitignore": "*.key", "prod/a.key": "", "test/a": "" });
  const dir = join(freshDir(), "tree");
  git(main, "worktree", "add", dir);
  git(dir, "sparse-checkout", "set", "prod");
  writeTree(dir, { "prod/job.key": "" });
  assertLists(join(dir, "prod"), ["a.key", "job.key (ignored)"]);
  const present = [".gitignore", "prod/a.key", "prod/job.key (ignored)"];
  assertLists(dir, [...present, "test/a: is missing in this sparse checkout"]);
  assertLists(dir, present, { exclude: ["test/"] });
});

test("each format of the index gives the same files", () => {
  const tracked = { ".gitignore": "*.key", [`${"a".repeat(200)}/a.key`]: "", "b.key": "" };
  const expected = [...Object.keys(tracked), "job.key (ignored)"];
  for (const format of ["sha1", "sha256"]) {
    const dir = freshDir();
    git(dir, "init", `--object-format=${format}`);
    repositoryOf(tracked, { "job.key": "" }, dir);
    assertLists(dir, expected);
    git(dir, "update-index", "--index-version=4");
    assertLists(dir, expected);
  }
});

test("if nobody can read the index, only a file that matches an ignore rule is a problem", () => {
  const dir = repositoryOf({ ".gitignore": "*.key", a: "" }, { "job.key": "" });
  git(dir, "update-index", "--split-index");
  assert.deepEqual(linesOf(dir), [".gitignore", "a", "job.key (ignored)"]);
  const expected = [".gitignore", "a", "job.key: matches an ignore rule"];
  assert.deepEqual(linesOf(dir, { env: WITHOUT_GIT }), expected);
  rmSync(join(dir, ".git"), { recursive: true });
  writeTree(dir, { ".git": "gitdir: /outside/the/container" });
  assertLists(dir, expected);
  assertLists(dir, [".gitignore", "a", "job.key (excluded)"], { exclude: ["job.key"] });
});

test("the checkout of another user is read as any other", {
  skip: process.getuid?.() !== 0,
}, () => {
  const dir = repositoryOf({ ".gitignore": "*.key", "a.key": "" }, { "job.key": "" });
  chownSync(dir, 1234, 1234);
  assert.throws(() => git(dir, "status"), /dubious ownership/);
  assertLists(dir, [".gitignore", "a.key", "job.key (ignored)"]);
});

test("the ignore rules count although only another user may look into .git", {
  skip: process.getuid?.() !== 0,
}, (t) => {
  const dir = repositoryOf({ ".gitignore": "*.key" }, { "job.key": "" });
  chmodSync(dir, 0o755);
  chmodSync(join(dir, ".git"), 0o700);
  t.after(() => process.seteuid!(0));
  process.seteuid!(1234);
  const expected = [".gitignore", "job.key: matches an ignore rule"];
  assert.deepEqual(linesOf(dir, { env: WITHOUT_GIT }), expected);
});

test("the variables of a hook count only for the working tree that they name", () => {
  const other = repositoryOf({ ".env": "" });
  const dir = repositoryOf({ "prod/.gitignore": ".env" }, { "prod/.env": "" });
  const expected = [".gitignore", ".env (ignored)"];
  const env = { GIT_DIR: `${other}/.git`, GIT_INDEX_FILE: `${other}/.git/index` };
  assertLists(join(dir, "prod"), expected, { env });
  const bare = join(freshDir(), "bare");
  renameSync(join(dir, ".git"), bare);
  assertLists(join(dir, "prod"), expected, { env: { GIT_DIR: bare, GIT_WORK_TREE: dir } });
});

test("in a checkout without modes and links, as on Windows, both come from the index", () => {
  const origin = repositoryOf({
    "bin/run": "#!",
    "bin/a": "",
    "prod/b": "-> c",
    "prod/c": "-> ../bin",
  });
  const dir = freshDir();
  git(dir, "clone", "-c", "core.symlinks=false", origin, ".");
  git(dir, "config", "core.fileMode", "false");
  execFileSync("chmod", ["-R", "777", dir]);
  assertLists(join(dir, "prod"), ["b/a", "b/run +x", "c/a", "c/run +x"]);
  const around = freshDir();
  renameSync(dir, join(around, "nested"));
  assert.ok(linesOf(around).includes("nested/prod/b/run +x"));
});

test("a folder that is too deep, or that links multiply too much, is refused", () => {
  const deep = writeTree(freshDir(), { [`${"a/".repeat(101)}b`]: "" });
  assert.throws(() => linesOf(deep), /is more than 100 folders deep/);
  const files = Array.from({ length: 400 }, (_, at) => [`files/${at}`, ""]);
  const links = Array.from({ length: 300 }, (_, at) => [`${at}`, "-> files"]);
  const wide = writeTree(freshDir(), Object.fromEntries([...files, ...links]));
  assert.throws(() => linesOf(wide), /has more than 100000 entries/);
});
