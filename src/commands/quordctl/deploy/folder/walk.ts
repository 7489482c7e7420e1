/**
 * Decides about each entry of a folder. In a repository, all that Git tracks is taken, and all that
 * `git add` would add. What a checkout lacks is a problem, because a missing file would be pruned.
 * The calls are synchronous, since a promise for each of 10,000 files costs more than the file.
 */
import { type Dirent, readdirSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { errnoText, isFileRecord, quoteText } from "../../../../common/base/index.ts";
import type { PathMatcher } from "../../../../common/files/index.ts";
import { isClutter, isSubmodule, isSystemError, stateOfFolder, unreadable } from "./entries.ts";
import { destinationOf, isLinkAsFile, type Root } from "./links.ts";
import { FolderError, type LeftOut, type Listing } from "./listing.ts";
import { pathWithin, Repositories, type Repository, type Standing } from "./repository.ts";

/** A larger or deeper folder is surely the wrong one. Links can also multiply the entries. */
const ENTRIES_MAX = 100_000;
const DEPTH_MAX = 100;

const NO_NAME = /^\.{0,2}$|\0/;

const UNSURE =
  "matches an ignore rule, and Git does not say whether it is tracked: see git status, or name " +
  "it in --include";

/** Both take the path of a folder with a slash at its end. */
export interface Choice {
  /** Takes what would be left out. Undefined saves the search in ignored folders. */
  readonly includes: PathMatcher | undefined;
  /** Counts before `includes`. */
  readonly excludes: PathMatcher;
}

/** A file or a folder, after its link is followed. */
interface Place {
  /** Within the deployed folder; "" for that folder itself. */
  readonly path: string;
  readonly real: string;
  /** Undefined where Git is not asked. */
  readonly repository: Repository | undefined;
  /** A link has led out of the deployed folder, where only tracked files are taken. */
  readonly isOutside: boolean;
  /** Set in a folder that is left out, and only searched for `includes`. */
  readonly leftOutAs: LeftOut["reason"] | undefined;
  /** The absolute paths of the folders that have led here. */
  readonly around: readonly string[];
}

/** `path` is a folder. Throws `FolderError`. */
export function listFolder(path: string, choice: Choice, env: NodeJS.ProcessEnv): Listing {
  try {
    const real = realpathSync.native(path);
    const repositories = new Repositories(real, env);
    const home = repositories.around(real);
    const asksHome = home !== undefined && (!home.facts.ignoresFolder || home.tracks(real));
    return new Walk(path, { real, repositories, home, asksHome }, choice).run();
  } catch (error) {
    if (!isSystemError(error)) throw error;
    throw new FolderError(`cannot read ${quoteText(error.path ?? path)}: ${errnoText(error)}`);
  }
}

class Walk {
  readonly #shown: string;
  readonly #root: Root;
  readonly #choice: Choice;
  readonly #listing: Listing = {
    files: [],
    emptyFolders: [],
    leftOut: [],
    problems: [],
    wouldIgnore: (path) => this.#wouldIgnore(path),
  };
  /** The visited folders, by their paths. */
  readonly #folders = new Map<string, Place>();
  #entries = 0;

  constructor(path: string, root: Root, choice: Choice) {
    this.#shown = quoteText(path);
    this.#root = root;
    this.#choice = choice;
  }

  run(): Listing {
    const { real, home, asksHome } = this.#root;
    const repository = asksHome ? home : undefined;
    const place = {
      path: "",
      real,
      repository,
      isOutside: false,
      leftOutAs: undefined,
      around: [],
    };
    this.#checkSparse(place);
    this.#visitFolder(place);
    return this.#listing;
  }

  #visitFolder(place: Place): void {
    const { path, real, around } = place;
    if (around.length > DEPTH_MAX)
      throw new FolderError(`${this.#shown} is more than ${DEPTH_MAX} folders deep`);
    const entries = readdirSync(real, { withFileTypes: true });
    this.#entries += entries.length;
    if (this.#entries > ENTRIES_MAX)
      throw new FolderError(`${this.#shown} has more than ${ENTRIES_MAX} entries`);
    if (entries.length === 0 && path !== "" && isSubmodule(real, place.repository))
      return this.#refuse(path, "is an empty submodule", "$ git submodule update --init");

    const has = (name: string): boolean => entries.some((entry) => entry.name === name);
    const inside = { ...this.#enter(place, { hasGit: has(".git") }), around: [...around, real] };
    this.#folders.set(path, inside);
    // Kubernetes keeps a volume's files in `..2027_01_10…`, and links to them through `..data`.
    const isVolume = has("..data") && inside.repository?.tracks(join(real, "..data")) !== true;
    const takenBefore = this.#takenCount;
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (entry.name === ".git" || (isVolume && entry.name.startsWith(".."))) continue;
      const inner = path === "" ? entry.name : `${path}/${entry.name}`;
      try {
        this.#visit({ ...inside, path: inner, real: join(real, entry.name) }, entry);
      } catch (error) {
        if (!isSystemError(error)) throw error;
        this.#refuse(inner, unreadable(inner, error, { isLink: entry.isSymbolicLink() }));
      }
    }
    // A program may need a tracked folder, although all of its files are excluded.
    const belongs = place.leftOutAs === undefined && (inside.repository?.tracks(real) ?? true);
    if (path !== "" && belongs && this.#takenCount === takenBefore)
      this.#listing.emptyFolders.push(`${path}/`);
  }

  /** A submodule, and any other nested repository, says by itself what belongs to it. */
  #enter(place: Place, { hasGit }: { hasGit: boolean }): Place {
    const { repository, real } = place;
    if (place.path === "") return place;
    const own = hasGit ? this.#root.repositories.at(real) : undefined;
    if (own === undefined) {
      const isCopiedSubmodule = repository?.entryOf(real)?.kind === "submodule";
      return isCopiedSubmodule ? { ...place, repository: undefined } : place;
    }
    const nested = { ...place, repository: own };
    this.#checkSparse(nested);
    return nested;
  }

  #visit(place: Place, entry: Dirent): void {
    const kind = entry.isDirectory() ? "folder" : "file";
    const path = kind === "folder" ? `${place.path}/` : place.path;
    if (this.#choice.excludes(path)) return this.#leaveOut(path, "excluded");
    const standing = place.repository?.standingOf(place.real, kind) ?? "untracked";
    const reason = this.#includes(place, path) ? undefined : reasonToLeaveOut(place, standing);
    if (reason === "unsure") return this.#refuse(place.path, UNSURE);
    if (reason === undefined) return this.#take({ ...place, leftOutAs: undefined }, entry);
    if (kind === "file") return this.#leaveOut(path, reason);
    const state = stateOfFolder(place.real);
    if (state === "empty") return;
    const { leftOut } = this.#listing;
    const leftOutBefore = leftOut.length;
    const takenBefore = this.#takenCount;
    if (this.#choice.includes !== undefined && state === "filled")
      this.#visitFolder({ ...place, leftOutAs: reason });
    if (this.#takenCount > takenBefore) return;
    leftOut.length = leftOutBefore;
    this.#leaveOut(path, reason);
  }

  #take(place: Place, type: Pick<Dirent, "isFile" | "isDirectory" | "isSymbolicLink">): void {
    const { path, real, repository } = place;
    if (isFileRecord(`/${path}/`)) return this.#refuse(path, "has the name of a file record");
    if (type.isSymbolicLink() || isLinkAsFile(repository, real)) return this.#follow(place);
    if (type.isDirectory()) return this.#visitFolder(place);
    if (!type.isFile()) return this.#refuse(path, "is neither a file nor a folder");
    const asksGit = repository?.facts.hasModes === false;
    const isExecutable = asksGit ? repository.entryOf(real)?.kind === "executable" : undefined;
    this.#listing.files.push({ path, real, isExecutable });
  }

  #follow(link: Place): void {
    const destination = destinationOf(this.#root, link.real);
    if (destination.kind === "refused") return this.#refuse(link.path, destination.what);
    const { real, stats, standing, repository } = destination;
    const inner = pathWithin(this.#root.real, real);
    const place = { ...link, real, repository, isOutside: inner === undefined };
    const end = stats.isDirectory() ? "/" : "";
    if (this.#choice.excludes(link.path + end)) return this.#leaveOut(link.path + end, "excluded");
    if (link.around.some((folder) => pathWithin(real, folder) !== undefined))
      return this.#refuse(link.path, "is a link to a folder around it");
    const isIncluded = [link.path, inner].some((it) => it && this.#includes(place, it + end));
    if ((standing === "ignored" || standing === "unsure") && !isIncluded)
      return this.#refuse(link.path, "is a link to something that Git ignores");
    if (stats.isDirectory()) this.#checkSparse(place);
    this.#take(place, stats);
  }

  #checkSparse({ path, real, repository }: Place): void {
    for (const missing of repository?.missing ?? []) {
      const inner = pathWithin(real, missing);
      if (inner === undefined) continue;
      const whole = path === "" ? inner : `${path}/${inner}`;
      if (this.#choice.excludes(whole)) continue;
      this.#refuse(whole, "is missing in this sparse checkout", "$ git sparse-checkout disable");
    }
  }

  /** `path` comes from a key, so it may be no path of a file at all. */
  #wouldIgnore(path: string): boolean {
    const parts = path.split("/");
    if (parts.length > DEPTH_MAX || parts.some((part) => NO_NAME.test(part))) return false;
    if (this.#folders.has(path)) return false;
    const depth = parts.findLastIndex((_, end) => this.#folders.has(parts.slice(0, end).join("/")));
    const place = this.#folders.get(parts.slice(0, depth).join("/"))!;
    if (this.#includes(place, path)) return false;
    return place.repository?.wouldIgnore(join(place.real, ...parts.slice(depth))) === true;
  }

  #includes({ isOutside }: Place, path: string): boolean {
    return !isOutside && this.#choice.includes?.(path) === true;
  }

  get #takenCount(): number {
    return this.#listing.files.length + this.#listing.emptyFolders.length;
  }

  #leaveOut(path: string, reason: LeftOut["reason"]): void {
    this.#listing.leftOut.push({ path, reason });
  }

  #refuse(path: string, what: string, command?: string): void {
    const ways = command === undefined ? undefined : ["Fetch the files:", command];
    this.#listing.problems.push({ path, what, ways });
  }
}

function reasonToLeaveOut(
  { real, isOutside, leftOutAs }: Place,
  standing: Standing,
): LeftOut["reason"] | "unsure" | undefined {
  if (leftOutAs !== undefined) return leftOutAs;
  if (standing === "tracked") return undefined;
  if (isOutside) return "untracked";
  if (standing !== "untracked") return standing;
  return isClutter(real) ? "clutter" : undefined;
}
