/** A real Git repository of settings, and the seeded edits that make its commits. */
import { chmodSync, lstatSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { Prng } from "../../../src/common/base/index.ts";
import { Repository } from "../../clients/stages/shop/repository.ts";
import { dropDir } from "../../lib/processes.ts";
import { readCheckout, type Tree } from "../../lib/clients/trees.ts";
import { Deck } from "./deck.ts";

/** Each file that Git ignores has this text, and no other file has it. */
export const SECRET = "a-secret-that-git-ignores";
/** `check` refuses a folder in which a file has this text. */
export const REFUSED = "a-line-that-check-refuses";

/** Every commit has these files. A machine may have something else at their paths at first. */
const LASTING = ["app.conf", "run.sh", "conf.d/site.conf", "lib/tool", "lib/deep/er/part.conf"];
/** Links lead to these files, and to their folder. Paths begin at the root of the repository. */
const SHARED = ["common/log.conf", "common/hooks/start"];
/** `*.key` matches this name, but the file is tracked. */
const TRACKED_KEY = "tls/public.key";

const IGNORE_RULES = ".env\n*.key\nbuild/\n/cache\n*.log\n!kept.log\n";
const IGNORED = [".env", "tls/private.key", "build/out/app", "lib/deep/debug.log", "certs/job.key"];

/** At these paths stands anything, or nothing. */
const ODD_NAMES = [
  "with space",
  " padded ",
  "-rf",
  "gr\u00FC\u00DF",
  "gru\u0308\u00DF",
  "\u8BBE\u7F6E/\u{1F600}",
  `it's "quoted"`,
  "$(HOME) *?[a]",
  "100%41",
  "line\nbreak",
  "Icon\r",
  "back\\slash",
  "n".repeat(255),
  ".hidden/.again",
  "Readme",
  "README",
  "conf.d/site.conf.orig",
  "conf.d/draft~",
  "conf.d/#notes#",
  "stage",
  "kept.log",
  "a/b/c/d/e/f/g",
];

/** Four of them are above two transactions of the default size. */
const LARGE_BYTES = 800_000;
const EDITS_PER_COMMIT = 5;

export class Project {
  /** The folder that is deployed. */
  readonly folder: string;
  readonly #repository = new Repository();
  readonly #subfolder: string;
  readonly #random: Prng;
  readonly #names: Deck<string>;
  readonly #contents: Deck<(path: string) => void>;
  readonly #edits: Deck<() => void>;

  /** `subfolder` is the folder that is deployed, or "." for the whole repository. */
  constructor(random: Prng, subfolder: string) {
    this.#random = random;
    this.#subfolder = subfolder;
    this.folder = join(this.#repository.folder, subfolder);
    this.#names = new Deck(random, ODD_NAMES);
    this.#contents = new Deck(random, this.#allContents());
    this.#edits = new Deck(random, this.#allEdits());
    this.#write(this.#atRoot(".gitignore"), IGNORE_RULES);
    this.#write("lib/.gitignore", "local.conf\n");
    this.#write(this.#atRoot(".git/info/exclude"), "mine.conf\n");
    for (const path of [...this.#lasting(), TRACKED_KEY]) this.#writeText(path);
    this.#flipBit("run.sh");
    this.#link("sites-enabled/site", "conf.d/site.conf");
    this.#repository.git("add", "--force", join(this.folder, TRACKED_KEY));
    for (const name of ODD_NAMES) this.#contents.draw()(name);
    this.#record();
  }

  /** The folder as a new clone of the last commit has it. */
  checkout(): Tree {
    const clone = this.#repository.checkout();
    const tree = readCheckout(join(clone, this.#subfolder));
    dropDir(clone);
    return tree;
  }

  /** Makes a commit whose checkout differs from the last one. */
  commit({ isLarge = false, isRefused = false } = {}): void {
    const last = this.checkout();
    this.#repository.git("clean", "--force", "-dx");
    if (isLarge) this.#writeLargeChange();
    do {
      for (let i = this.#random.below(EDITS_PER_COMMIT); i >= 0; i--) this.#edits.draw()();
    } while (isDeepStrictEqual(readCheckout(this.folder), last));
    if (isRefused) this.#write(this.#pick(["app.conf", "conf.d/new.conf", "new/a.conf"]), REFUSED);
    this.#record();
  }

  /** Drops the last commit, which has not been deployed. */
  dropCommit(): void {
    this.#repository.git("reset", "--hard", "HEAD~");
  }

  /** Commits all, and then leaves ignored files in the working tree, as a pipeline's job does. */
  #record(): void {
    this.#repository.commit();
    // No checkout has the folders that the edits have emptied.
    this.#repository.git("clean", "--force", "-d");
    const atRoot = ["cache/state", "common/.env"].map((path) => this.#atRoot(path));
    for (const path of [...IGNORED, "lib/local.conf", "conf.d/mine.conf", ...atRoot])
      this.#write(path, SECRET);
  }

  #allEdits(): (() => void)[] {
    const replaceOdd = (): void => {
      const name = this.#names.draw();
      this.#remove(name);
      this.#contents.draw()(name);
    };
    return [
      replaceOdd,
      replaceOdd,
      replaceOdd,
      () => this.#writeText(this.#pick(this.#lasting())),
      () => this.#writeText(TRACKED_KEY),
      () => this.#flipBit("run.sh"),
      () => this.#flipBit(this.#pick(this.#lasting())),
      () => this.#write(`profiles/application-${this.#random.next()}.yaml`, ""),
      () => this.#remove("profiles"),
      () => this.#swapFileAndFolder("shape"),
    ];
  }

  /** Each function puts one kind of thing at a path at which nothing stands. */
  #allContents(): ((path: string) => void)[] {
    const writeScript = (path: string): void => {
      this.#writeText(path);
      this.#flipBit(path);
    };
    return [
      () => {},
      (path) => this.#writeText(path),
      writeScript,
      (path) => this.#write(path, ""),
      (path) => this.#write(path, this.#bytes(300)),
      (path) => this.#write(path, "\uFEFFwindows\r\nwithout a last line end "),
      (path) => this.#write(`${path}/.gitkeep`, ""),
      (path) => writeScript(`${path}/inner/script`),
      (path) => this.#link(path, "run.sh"),
      (path) => this.#link(path, "sites-enabled/site"),
      (path) => this.#link(path, "lib"),
      (path) => this.#link(path, this.#atRoot(this.#pick(SHARED))),
      (path) => this.#link(path, this.#atRoot("common")),
    ];
  }

  #swapFileAndFolder(path: string): void {
    const isFile = lstatSync(join(this.folder, path), { throwIfNoEntry: false })?.isFile();
    this.#remove(path);
    const file = isFile ? `${path}/inner/file` : path;
    this.#writeText(file);
    if (this.#random.oneIn(2)) this.#flipBit(file);
  }

  #writeLargeChange(): void {
    this.#remove("boards");
    for (let i = 0; i < 4; i++)
      this.#write(`boards/${i + this.#random.below(2) * 4}.bin`, this.#bytes(LARGE_BYTES));
    for (let i = this.#random.below(200); i > 0; i--) this.#writeText(`boards/notes/${i}`);
  }

  #lasting(): string[] {
    return [...LASTING, ...SHARED.map((path) => this.#atRoot(path))];
  }

  /** Turns a path from the root of the repository into a path from the deployed folder. */
  #atRoot(path: string): string {
    return relative(this.folder, join(this.#repository.folder, path));
  }

  #write(path: string, content: string | Uint8Array): void {
    mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    writeFileSync(join(this.folder, path), content);
  }

  /** All texts have one length, so that a size tells nothing. */
  #writeText(path: string): void {
    this.#write(path, `value ${String(this.#random.next()).padStart(10, "0")}\n`);
  }

  #link(path: string, destination: string): void {
    const link = join(this.folder, path);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(relative(dirname(link), join(this.folder, destination)), link);
  }

  #flipBit(path: string): void {
    const file = join(this.folder, path);
    chmodSync(file, lstatSync(file).mode ^ 0o111);
  }

  #remove(path: string): void {
    rmSync(join(this.folder, path), { recursive: true, force: true });
  }

  #bytes(count: number): Uint8Array {
    return Uint8Array.from({ length: count }, () => this.#random.next());
  }

  #pick(paths: readonly string[]): string {
    return paths[this.#random.below(paths.length)]!;
  }
}
